// broker/config/builtin_streams.cpp
#include "broker/config/builtin_streams.hpp"

#include <algorithm>

namespace naru::broker {

constexpr const char* builtin_prefix = "naru-";

bool can_be_builtin_stream(std::string_view name, std::string_view events) {
  return name == events || name == builtin_prefix + std::string{events};
}

std::string builtin_stream_name(const Config& config, std::string_view events) {
  const bool is_taken = std::ranges::count(config.rules, events, &RuleConfig::to) != 0;
  return (is_taken ? builtin_prefix : "") + std::string{events};
}

std::string defined_builtin_stream(const Config& config, std::string_view events) {
  const std::string name = builtin_stream_name(config, events);
  return std::ranges::count(config.streams, name, &StreamConfig::name) != 0 ? name : "";
}

void add_builtin_streams(Config& config) {
  const bool has_api = std::ranges::any_of(config.listeners, &ListenerConfig::is_api);
  for (const std::string_view events : builtin_streams) {
    std::string name = builtin_stream_name(config, events);
    const bool is_read = std::ranges::count(config.sinks, name, &SinkConfig::from) != 0;
    if (!has_api && !is_read && defined_builtin_stream(config, events).empty()) continue;
    add_builtin_stream(config, std::move(name), std::chrono::days{events == audit_events ? 30 : 7});
  }
}

void add_builtin_stream(Config& config, std::string name, Millis retention) {
  constexpr std::uint64_t mebibyte = std::uint64_t{1} << 20, keys_min = 10'000;
  auto stream = std::ranges::find(config.streams, name, &StreamConfig::name);
  if (stream == config.streams.end()) {
    stream = config.streams.emplace(stream);
    set_defaults(*stream, stream_options());
    stream->name = std::move(name);
  }
  const auto& named = stream->places.by_key;
  if (!named.contains("retention")) stream->retention = retention;
  // The size limit is meant for the built-in retention, and would silently cut a longer one short.
  if (!named.contains("retention_bytes") && stream->retention <= retention)
    stream->retention_bytes = (config.profile == Profile::pi ? 16 : 256) * mebibyte;
  if (!named.contains("keys_max")) stream->keys_max = std::max(2 * config.max_devices, keys_min);
}

}  // namespace naru::broker
