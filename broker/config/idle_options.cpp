// broker/config/idle_options.cpp
#include "broker/config/idle_options.hpp"

#include <algorithm>
#include <string>

namespace naru::broker {
namespace {

// Adds notices for the keys of one section.
struct SectionNotices {
  // Does nothing unless the key is written and `applies`.
  void add(const std::string& key, bool applies, const std::string& text) const {
    const auto place = places.by_key.find(key);
    if (!applies || place == places.by_key.end()) return;
    notices.push_back(
        {Problem::Kind::notice, place->second.file, place->second.line, key + " " + text});
  }

  const KeyPlaces& places;
  std::vector<Problem>& notices;
};

void check_listener_options(const ListenerConfig& one, const SectionNotices& section) {
  for (const char* const key : {"ciphers", "ciphers_tls1.3", "tls_version"}) {
    section.add(key, !one.has_tls(),
                "is ignored: this listener is not encrypted; set certfile and keyfile");
  }
  section.add("crlfile", !one.certfile.empty() && !one.require_certificate,
              "is ignored without require_certificate true");
  section.add("use_subject_as_username",
              one.use_identity_as_username && one.use_subject_as_username,
              "is ignored: use_identity_as_username takes precedence");
  section.add("http_dir", one.protocol != ListenerProtocol::websockets,
              "is ignored: only a listener with 'protocol websockets' serves files");
  section.add("mount_point", !one.mount_point.ends_with('/'),
              "does not end with '/', so filters that begin with a wildcard are rejected");
}

void check_bridge_options(const Config& config, const BridgeConfig& one,
                          const SectionNotices& section) {
  const std::string not_encrypted =
      "is ignored: this bridge is not encrypted; for TLS set bridge_cafile, bridge_capath or "
      "'bridge_tls_use_os_certs true'";
  for (const char* const key : {"bridge_certfile", "bridge_keyfile", "bridge_alpn",
                                "bridge_tls_version", "bridge_ciphers", "bridge_ciphers_tls1.3"}) {
    section.add(key, !one.has_tls(), not_encrypted);
  }
  section.add("bridge_insecure", one.insecure && !one.has_tls(), not_encrypted);
  for (const char* const key : {"remote_password", "password"}) {
    section.add(key, one.remote_username.empty(), "is not sent without a remote_username");
  }
  section.add("bridge_session_expiry_interval", one.protocol != BridgeProtocol::v5,
              "applies only with 'bridge_protocol_version mqttv50', as in mosquitto");
  const bool wants_lazy = one.start_type == BridgeStart::lazy;
  section.add("start_type", wants_lazy && !is_lazy(config, one),
              "lazy is treated as automatic in a cluster");
  section.add("start_type",
              is_lazy(config, one) && one.local_cleansession.value_or(one.cleansession),
              "lazy never reconnects with a clean session, because nothing is queued: set "
              "local_cleansession false");
}

}  // namespace

std::vector<Problem> notices_of_idle_options(const Config& config) {
  constexpr std::uint64_t idle_broker_bytes = std::uint64_t{24} << 20;
  std::vector<Problem> notices;
  const SectionNotices global{config.places, notices};
  global.add("message_size_limit", config.message_size_limit > config.max_packet_size,
             "cannot be reached: packets above " + std::to_string(config.max_packet_size) +
                 " bytes are rejected, by max_packet_size or the limit of a cluster");
  global.add("memory_limit", config.memory_limit != 0 && config.memory_limit < idle_broker_bytes,
             "counts the whole process, not only its heap as in mosquitto; below 24M it can "
             "reject every client");
  const auto uses_psk = [](const ListenerConfig& one) { return !one.psk_hint.empty(); };
  global.add("psk_file", std::ranges::none_of(config.listeners, uses_psk),
             "is ignored: no listener has a psk_hint");
  for (const ListenerConfig& one : config.listeners) {
    check_listener_options(one, {one.places, notices});
  }
  for (const BridgeConfig& one : config.bridges) {
    check_bridge_options(config, one, {one.places, notices});
  }
  return notices;
}

}  // namespace naru::broker
