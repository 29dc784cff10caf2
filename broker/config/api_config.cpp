// broker/config/api_config.cpp
#include "broker/config/api_config.hpp"

#include <algorithm>

#include <arpa/inet.h>

namespace naru::broker {

bool is_local_only(const ListenerConfig& listener) {
  if (!listener.bind_interface.empty()) return listener.bind_interface == "lo";
  in_addr v4{};
  if (::inet_pton(AF_INET, listener.address.c_str(), &v4) == 1) {
    return ntohl(v4.s_addr) >> 24 == IN_LOOPBACKNET;
  }
  return listener.is_unix || listener.address == "::1" || listener.address == "localhost";
}

std::vector<ConfigFault> faults_of_api_listener(const ListenerConfig& listener) {
  std::vector<ConfigFault> faults;
  const auto reject = [&](const std::string& key, bool is_set, const char* remedy) {
    if (!listener.is_http() || !is_set) return;
    faults.push_back({key, key + " is not supported with protocol " +
                               std::string{listener.http_protocol()} + ": " + remedy});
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
    if (!listener.is_api() || listener.has_tls() || is_local_only(listener)) continue;
    const SourceLine* const place = find_place(listener.places, "listener");
    notices.push_back({Problem::Kind::notice, place != nullptr ? place->file : file,
                       place != nullptr ? place->line : 0,
                       "listener " + name_of(listener) +
                           " serves the API without TLS, so tokens cross the network in clear "
                           "text: set certfile and keyfile, or listen on 127.0.0.1"});
  }
  return notices;
}

}  // namespace naru::broker
