// broker/config/alert_streams.cpp
#include "broker/config/alert_streams.hpp"

#include <algorithm>

#include "broker/config/builtin_streams.hpp"

namespace naru::broker {
namespace {

constexpr std::chrono::days alert_stream_retention{30};

// Returns the stream's name.
std::string add_alert_stream(Config& config, const ApiStreamUse& api, std::string name,
                             bool has_writer) {
  const auto is_taken = [&](const std::string& stream) {
    return api.defined.contains(stream) ||
           std::ranges::count(config.rules, stream, &RuleConfig::to) != 0;
  };
  const auto is_read = [&](const std::string& stream) {
    return api.read.contains(stream) ||
           std::ranges::count(config.sinks, stream, &SinkConfig::from) != 0;
  };
  const auto exists = [&](const std::string& stream) {
    return std::ranges::count(config.streams, stream, &StreamConfig::name) != 0;
  };
  const std::string prefixed = "naru-" + name;
  if (!is_taken(prefixed) && (is_read(prefixed) || exists(prefixed))) name = prefixed;
  while (is_taken(name)) name.insert(0, "naru-");
  const auto section = std::ranges::find(config.streams, name, &StreamConfig::name);
  if (section != config.streams.end() && !has_writer) {
    // It gets no size limit, because it can be an ordinary stream whose rule has been deleted.
    if (!section->places.by_key.contains("retention")) section->retention = alert_stream_retention;
  } else if (has_writer || is_read(name)) {
    add_builtin_stream(config, name, alert_stream_retention);
  }
  return name;
}

Result<void> check_renamed_stream(const Config& before, const Config& after,
                                  const std::string& old_name, const std::string& new_name,
                                  bool has_writer) {
  if (old_name == new_name) return {};
  // Only a rule has changed, and there are no events to lose.
  if (!has_writer && before.rules != after.rules) return {};
  const auto affected = std::ranges::find_if(after.sinks, [&](const SinkConfig& sink) {
    const auto old = std::ranges::find(before.sinks, sink.name, &SinkConfig::name);
    return old != before.sinks.end() && old->from == sink.from &&
           (sink.from == old_name || sink.from == new_name);
  });
  if (affected == after.sinks.end()) {
    const bool is_displaced = before.rules == after.rules && new_name.size() > old_name.size();
    if (!has_writer || !is_displaced) return {};
    return Error{Errc::busy, "stream " + old_name +
                                 " is built in; configure it in the configuration file, or choose "
                                 "another name"};
  }
  return Error{Errc::busy, "sink " + affected->name + " reads the stream '" + affected->from +
                               "', and this would rename the built-in stream '" + old_name +
                               "' to '" + new_name + "'; change or delete the sink first"};
}

}  // namespace

void add_alert_streams(Config& config, const ApiStreamUse& api) {
  config.alert_stream = add_alert_stream(config, api, "alerts", !config.alerts.empty());
  config.trip_stream = add_alert_stream(config, api, "trips", !config.trips.empty());
}

std::vector<StreamConfig> default_alert_streams(const Config& config) {
  Config bare;
  bare.profile = config.profile;
  for (const char* const name : {"alerts", "trips", "naru-alerts", "naru-trips"})
    add_builtin_stream(bare, name, alert_stream_retention);
  return std::move(bare.streams);
}

Result<void> check_alert_sinks_kept(const Config& before, const Config& after) {
  Result<void> kept = check_renamed_stream(before, after, before.alert_stream, after.alert_stream,
                                           !after.alerts.empty());
  if (!kept) return kept;
  return check_renamed_stream(before, after, before.trip_stream, after.trip_stream,
                              !after.trips.empty());
}

}  // namespace naru::broker
