// broker/config/api_config.cpp
#include "broker/config/api_config.hpp"

#include <algorithm>

#include <arpa/inet.h>

namespace naru::broker {
namespace {

constexpr std::chrono::days audit_retention{30};
constexpr std::uint64_t audit_retention_bytes = std::uint64_t{256} << 20;

bool is_local_only(const ListenerConfig& listener) {
  in_addr v4{};
  if (::inet_pton(AF_INET, listener.address.c_str(), &v4) == 1) {
    return ntohl(v4.s_addr) >> 24 == IN_LOOPBACKNET;
  }
  return listener.is_unix || listener.address == "::1" || listener.address == "localhost";
}

}  // namespace

std::vector<ConfigFault> faults_of_api_listener(const ListenerConfig& listener) {
  std::vector<ConfigFault> faults;
  const auto reject = [&](const std::string& key, bool is_set, const char* remedy) {
    if (!listener.is_api() || !is_set) return;
    faults.push_back({key, key + " is not supported with protocol http_api: " + remedy});
  };
  constexpr const char* use_token = "remove the line; API clients identify themselves by a token";
  reject("enable_proxy_protocol", listener.proxy_version != 0, "remove the line");
  reject("use_identity_as_username", listener.use_identity_as_username, use_token);
  reject("use_subject_as_username", listener.use_subject_as_username, use_token);
  return faults;
}

std::vector<Problem> notices_of_api_listeners(const Config& config, const std::string& file) {
  std::vector<Problem> notices;
  for (const ListenerConfig& listener : config.listeners) {
    if (!listener.is_api() || !listener.certfile.empty() || is_local_only(listener)) continue;
    const SourceLine* const place = find_place(listener.places, "listener");
    notices.push_back({Problem::Kind::notice, place != nullptr ? place->file : file,
                       place != nullptr ? place->line : 0,
                       "listener " + name_of(listener) +
                           " serves the API without TLS, so tokens cross the network in clear "
                           "text: set certfile and keyfile, or listen on 127.0.0.1"});
  }
  return notices;
}

std::string audit_stream_name(const Config& config) {
  const auto uses_name = [](const RuleConfig& rule) { return rule.to == "audit"; };
  return std::ranges::any_of(config.rules, uses_name) ? "naru-audit" : "audit";
}

std::string audit_stream_of(const Config& config) {
  const std::string name = audit_stream_name(config);
  return std::ranges::count(config.streams, name, &StreamConfig::name) != 0 ? name : "";
}

void add_audit_stream(Config& config) {
  if (std::ranges::none_of(config.listeners, &ListenerConfig::is_api)) return;
  if (!audit_stream_of(config).empty()) return;
  StreamConfig& stream = config.streams.emplace_back();
  set_defaults(stream, stream_options());
  stream.name = audit_stream_name(config);
  stream.retention = audit_retention;
  stream.retention_bytes = audit_retention_bytes;
}

}  // namespace naru::broker
