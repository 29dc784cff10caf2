// The table of a bridge's options, and what only several of them show to be wrong.

#include "broker/config/bridge_config.hpp"

#include <arpa/inet.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <utility>

#include "broker/auth/psk_file.hpp"
#include "broker/bridge/topic_rule.hpp"
#include "broker/config/access_options.hpp"
#include "broker/config/config.hpp"
#include "broker/mqtt/device_pattern.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/text/ascii_case.hpp"
#include "broker/text/parse_number.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {
namespace {

using enum OptionType;

// Another word of mosquitto's for an option.
template <auto member>
OptionRow<BridgeConfig> alias(OptionSpec spec) {
  OptionRow<BridgeConfig> row = option<member>(spec);
  row.get = [](const BridgeConfig&) { return std::vector<OptionValue>{}; };
  return row;
}

template <auto member>
OptionRow<BridgeConfig> rare_of_bridge(OptionSpec spec) {
  return access_option<member, BridgeConfig>(spec);
}

// A word that begins with '#' starts a remark, which ends the line.
std::string_view take_trimmed_word(std::string_view& text) {
  text = trim(text);
  if (text.starts_with('#')) text = {};
  return take_word(text);
}

bool is_ip_address(std::string_view text) {
  in6_addr address{};                                      // Large enough for both.
  const std::string word{text.substr(0, text.find('%'))};  // An IPv6 zone may follow.
  return ::inet_pton(AF_INET6, word.c_str(), &address) == 1 ||
         (word.size() == text.size() && ::inet_pton(AF_INET, word.c_str(), &address) == 1);
}

// mosquitto takes no brackets, and what follows the last colon is always the port. A tail that is
// too short for a port stays part of the address.
std::optional<HostPort> parse_bridge_host(std::string_view word) {
  const std::size_t colon = word.rfind(':');
  if (colon != word.npos && word.size() - colon > 3 && is_ip_address(word.substr(0, colon))) {
    const auto port = parse_port(word.substr(colon + 1));
    if (port) return HostPort{std::string{word.substr(0, colon)}, *port};
  }
  return parse_host_port(word, 1883);
}

}  // namespace

std::optional<std::vector<HostPort>> parse_hosts(std::string_view text) {
  std::vector<HostPort> hosts;
  for (auto word = take_trimmed_word(text); !word.empty(); word = take_trimmed_word(text)) {
    auto host = parse_bridge_host(word);
    if (!host || host->port == 0) return std::nullopt;
    hosts.push_back(std::move(*host));
  }
  return hosts.empty() ? std::nullopt : std::optional{hosts};
}

std::optional<RestartTimes> parse_restart(std::string_view text) {
  constexpr std::int64_t day = 24 * 3600;
  const auto first = parse_number<std::int64_t>(take_trimmed_word(text));
  if (!first) return std::nullopt;
  const std::int64_t base = std::clamp<std::int64_t>(*first, 1, day);
  std::int64_t most = base, stable = 0;
  for (std::int64_t* const number : {&most, &stable}) {
    const std::string_view word = take_trimmed_word(text);
    if (!word.empty()) *number = parse_number<std::int64_t>(word).value_or(-1);
  }
  if (most < base || stable < 0) return std::nullopt;
  return RestartTimes{Seconds{base}, Seconds{std::min(most, day)}, Seconds{std::min(stable, day)}};
}

std::optional<std::array<int, 3>> parse_tcp_keepalive(std::string_view text) {
  std::array<int, 3> numbers{};
  for (int& number : numbers) {
    number = parse_number<int>(take_trimmed_word(text)).value_or(0);
    if (number < 1) return std::nullopt;
  }
  return numbers;
}

// clang-format off
const std::vector<OptionRow<BridgeConfig>>& bridge_options() {
  using B = BridgeConfig;
  using R = RareBridgeOptions;
  static const std::vector<OptionRow<BridgeConfig>> rows = {
    option<&B::addresses>({.key = "address", .repeats = true, .help = "HOST[:PORT] of the remote broker (default port 1883). Further addresses are tried when it is unreachable."}),
    alias<&B::addresses>({.key = "addresses", .repeats = true, .help = "Alias of address."}),
    option<&B::topics>({.key = "topic", .repeats = true, .help = "Topics to forward: PATTERN [out, in or both [QOS [LOCAL-PREFIX REMOTE-PREFIX]]]. \"\" is an empty prefix; with \"\" as the pattern, the prefixes are whole topics. A pattern with spaces goes in double quotes, and one that begins with $share/GROUP/ makes a shared subscription."}),
    option<&B::devices>({.key = "bridge_device", .repeats = true, .help = "Local client id, in which * matches anything. While such a client is connected, a remote Naru treats it as a device behind this gateway."}),
    option<&B::round_robin>({.key = "round_robin", .type = boolean, .default_text = "false", .help = "If true, each connection attempt uses the next address. If false, the bridge returns to the first address once it is reachable."}),
    option<&B::remote_clientid>({.key = "remote_clientid", .help = "Client id on the remote broker. Defaults to HOST.NAME."}),
    alias<&B::remote_clientid>({.key = "clientid", .help = "Older mosquitto name for remote_clientid."}),
    option<&B::remote_username>({.key = "remote_username", .help = "User name on the remote broker."}),
    alias<&B::remote_username>({.key = "username", .help = "Older mosquitto name for remote_username."}),
    option<&B::remote_password>({.key = "remote_password", .secret = true, .help = "Password on the remote broker."}),
    alias<&B::remote_password>({.key = "password", .secret = true, .help = "Older mosquitto name for remote_password."}),
    option<&B::local_clientid>({.key = "local_clientid", .help = "Client id of the local session that queues outgoing messages. Defaults to local. followed by the remote client id."}),
    option<&B::local_username>({.key = "local_username", .help = "User that owns the bridge's local session. ACLs are not checked for it."}),
    option<&B::cleansession>({.key = "cleansession", .type = boolean, .default_text = "false", .help = "If true, the remote broker keeps no session while the bridge is disconnected."}),
    option<&B::local_cleansession>({.key = "local_cleansession", .type = boolean, .help = "If true, no messages are queued locally while the remote broker is unreachable. Defaults to cleansession."}),
    option<&B::keepalive_interval>({.key = "keepalive_interval", .type = integer, .default_text = "60", .max = 65'535, .unit = "seconds", .help = "Keep alive of the connection to the remote broker; 0 disables it."}),
    option<&B::restart_timeout>({.key = "restart_timeout", .default_text = "5 30", .help = "Seconds before reconnecting: one number, or the minimum and maximum of a randomized backoff. A third number is how long a connection must last to reset the backoff."}),
    option<&B::start_type>({.key = "start_type", .type = word, .default_text = "automatic", .words = "automatic once lazy", .help = "With once, the bridge does not reconnect after its connection ends. With lazy, it disconnects after idle_timeout and reconnects at threshold; in a cluster lazy is treated as automatic."}),
    rare_of_bridge<&R::idle_timeout>({.key = "idle_timeout", .type = integer, .default_text = "60", .min = 1, .max = 2'000'000'000, .unit = "seconds", .help = "Time without messages after which a lazy bridge disconnects."}),
    rare_of_bridge<&R::threshold>({.key = "threshold", .type = integer, .default_text = "10", .min = 1, .max = 2'000'000'000, .unit = "messages", .help = "Number of queued messages, of any QoS, at which a lazy bridge connects."}),
    rare_of_bridge<&R::session_expiry>({.key = "bridge_session_expiry_interval", .type = integer, .max = 0xffff'ffff, .unit = "seconds", .help = "With bridge_protocol_version mqttv50, how long the remote broker keeps the session. Defaults to 0 with cleansession true, and otherwise to forever."}),
    rare_of_bridge<&R::receive_maximum>({.key = "bridge_receive_maximum", .type = integer, .default_text = "1000", .min = 1, .max = 65'535, .help = "Maximum QoS 1 and 2 messages in flight from an MQTT 5 remote broker."}),
    rare_of_bridge<&R::tcp_keepalive>({.key = "bridge_tcp_keepalive", .help = "Enable TCP keepalive: idle seconds, seconds between probes, and number of probes."}),
    rare_of_bridge<&R::tcp_user_timeout>({.key = "bridge_tcp_user_timeout", .type = integer, .default_text = "0", .max = 2'147'483'647, .unit = "milliseconds", .help = "How long sent data may stay unacknowledged by TCP; 0 uses 1.5 times keepalive_interval."}),
    option<&B::notifications>({.key = "notifications", .type = boolean, .default_text = "true", .help = "Publish the connection state, 1 or 0, as a retained message."}),
    option<&B::notifications_local_only>({.key = "notifications_local_only", .type = boolean, .default_text = "false", .help = "Publish the connection state only on this broker."}),
    option<&B::notification_topic>({.key = "notification_topic", .help = "Topic for the connection state. Defaults to $SYS/broker/connection/CLIENTID/state."}),
    option<&B::try_private>({.key = "try_private", .type = boolean, .default_text = "true", .help = "With MQTT 3.x, first try to connect as a bridge, so that the remote broker does not echo messages back."}),
    option<&B::protocol>({.key = "bridge_protocol_version", .type = word, .default_text = "any", .words = "any mqttv31 mqttv311 mqttv50", .help = "MQTT version. any tries MQTT 5 and falls back to 3.1.1."}),
    option<&B::outgoing_retain>({.key = "bridge_outgoing_retain", .type = boolean, .default_text = "true", .help = "If false, the retain flag is cleared on messages sent to the remote broker."}),
    option<&B::attempt_unsubscribe>({.key = "bridge_attempt_unsubscribe", .type = boolean, .default_text = "true", .help = "Remove remote subscriptions left over from a topic's previous direction."}),
    option<&B::max_packet_size>({.key = "bridge_max_packet_size", .type = bytes, .default_text = "0", .max = limits::packet_bytes, .help = "Maximum packet size sent to the remote broker; 0 uses the remote broker's limit."}),
    option<&B::bind_address>({.key = "bridge_bind_address", .help = "Local address to connect from."}),
    option<&B::cafile>({.key = "bridge_cafile", .help = "PEM file of the CAs that sign the remote broker's certificate. Enables TLS."}),
    option<&B::capath>({.key = "bridge_capath", .help = "Directory of CA certificates, prepared with 'openssl rehash'. Enables TLS."}),
    option<&B::use_os_certs>({.key = "bridge_tls_use_os_certs", .type = boolean, .default_text = "false", .help = "Enable TLS and trust the system's CAs."}),
    option<&B::certfile>({.key = "bridge_certfile", .help = "PEM client certificate, for remote brokers that require one."}),
    option<&B::keyfile>({.key = "bridge_keyfile", .help = "PEM private key for bridge_certfile, without a passphrase."}),
    rare_of_bridge<&R::psk_identity>({.key = "bridge_identity", .help = "Identity for bridge_psk."}),
    rare_of_bridge<&R::psk>({.key = "bridge_psk", .secret = true, .help = "Pre-shared key in hexadecimal. Enables TLS without certificates."}),
    option<&B::insecure>({.key = "bridge_insecure", .type = boolean, .default_text = "false", .help = "If true, the host name in the remote broker's certificate is not verified."}),
    option<&B::alpn>({.key = "bridge_alpn", .help = "ALPN protocol to request, such as x-amzn-mqtt-ca for AWS IoT on port 443."}),
    option<&B::tls_version>({.key = "bridge_tls_version", .type = word, .words = "tlsv1.2 tlsv1.3 tlsv1.1 tlsv1", .help = "Minimum TLS version. Defaults to tlsv1.2; tlsv1.1 and tlsv1 are treated as tlsv1.2."}),
    option<&B::ciphers>({.key = "bridge_ciphers", .help = "TLS 1.2 ciphers, in the format of 'openssl ciphers'."}),
    option<&B::ciphersuites>({.key = "bridge_ciphers_tls1.3", .help = "TLS 1.3 cipher suites, in the format of 'openssl ciphers -ciphersuites'."}),
  };
  return rows;
}
// clang-format on

std::vector<ConfigFault> faults_of(const BridgeConfig& one) {
  std::vector<ConfigFault> faults;
  const auto add = [&](std::string_view key, std::string_view text) {
    faults.push_back({std::string{key}, std::string{key} + " " + std::string{text}});
  };
  if (one.addresses.empty()) add("connection", "needs an 'address HOST[:PORT]'");
  if (one.topics.empty())
    add("connection", "needs a 'topic PATTERN out|in|both': without one nothing is forwarded");
  if (one.trusts_certificates() && one.certfile.empty() != one.keyfile.empty()) {
    add(one.certfile.empty() ? "bridge_keyfile" : "bridge_certfile",
        "needs both bridge_certfile and bridge_keyfile");
  }
  if (one.psk.empty() != one.psk_identity.empty()) {
    add(one.psk.empty() ? "bridge_identity" : "bridge_psk",
        "needs both bridge_identity and bridge_psk");
  } else if (!one.psk.empty() && !parse_psk(one.psk)) {
    add("bridge_psk", "must be 1 to 1024 hexadecimal digits, without 0x");
  } else if (!one.psk.empty() && (one.trusts_certificates() || !one.certfile.empty())) {
    add("bridge_psk", "conflicts with the bridge's certificate options: use one or the other");
  }
  return faults;
}

namespace {

constexpr std::size_t connection_name_bytes = 256;  // Beside a host's name in a client id.

}  // namespace

std::string remote_id(const BridgeConfig& bridge) {
  if (!bridge.remote_clientid.empty()) return bridge.remote_clientid;
  char host[256] = {};
  const bool has_name = ::gethostname(host, sizeof host - 1) == 0;
  return (has_name ? host : "naru") + ("." + bridge.name);
}

std::vector<std::string> bridge_clients(const std::vector<BridgeConfig>& bridges) {
  std::vector<std::string> clients;
  for (const BridgeConfig& one : bridges) clients.push_back(local_id(one));
  return clients;
}

std::string local_id(const BridgeConfig& bridge) {
  return bridge.local_clientid.empty() ? "local." + remote_id(bridge) : bridge.local_clientid;
}

std::vector<ConfigFault> faults_between(const std::vector<BridgeConfig>& bridges) {
  std::vector<ConfigFault> faults;
  std::map<std::string, const BridgeConfig*> owners;
  // key: what only one of them may have.
  const auto claim = [&](const BridgeConfig& one, const std::string& key, const std::string& where,
                         const std::string& id, const char* remedy) {
    const auto [owner, added] = owners.emplace(key, &one);
    if (added || owner->second->name == one.name) return true;
    std::string text = "connection " + one.name + " has the same client id " + where + ", '" + id +
                       "', as connection " + owner->second->name;
    const auto place = owner->second->places.by_key.find("connection");
    if (place != owner->second->places.by_key.end()) {
      text += " in line " + std::to_string(place->second.line) + " of " + place->second.file;
    }
    text += std::string{": they would take over each other's session; give one a "} + remedy +
            " of its own";
    faults.push_back({"connection " + one.name, std::move(text)});
    return false;
  };
  for (const BridgeConfig& one : bridges) {
    const std::string here = local_id(one), there = remote_id(one);
    if (!claim(one, here, "here", here, "local_clientid")) continue;
    for (const std::string& line : one.addresses) {
      bool is_alone = true;
      for (const HostPort& to : parse_hosts(line).value_or(std::vector<HostPort>{})) {
        const std::string broker = ascii_lower(to.host) + ":" + std::to_string(to.port);
        is_alone =
            is_alone && claim(one, broker + '\n' + there, "at " + broker, there, "remote_clientid");
      }
      if (!is_alone) break;
    }
  }
  return faults;
}

std::string fault_of_bridge_text(std::string_view key, std::string_view text) {
  if (key == "connection" && (!mqtt::valid_topic(text) || text.size() > connection_name_bytes)) {
    return "this needs a name without '+' or '#': it becomes part of a client id and a topic";
  }
  if (key == "topic") {
    const auto rule = TopicRule::parse(text);
    return rule ? "" : rule.error().text;
  }
  if ((key == "address" || key == "addresses") && !parse_hosts(text)) {
    return "expected HOST or HOST:PORT, separated by spaces";
  }
  if (key == "restart_timeout" && !parse_restart(text)) {
    return "expected seconds, or a minimum and a maximum such as '5 30'";
  }
  if (key == "bridge_tcp_keepalive" && !parse_tcp_keepalive(text)) {
    return "expected idle seconds, interval and count, such as '60 10 3'";
  }
  if (key == "bridge_device" &&
      (!is_device_pattern(text) || text.find_first_of(" \t") != text.npos)) {
    return "expected one client id or a pattern such as door-*, without spaces, '/', '+' or '#'";
  }
  if (key == "notification_topic" && !mqtt::valid_topic(text)) return "not a valid MQTT topic";
  if (key == "bridge_bind_address" && !is_ip_address(text)) {
    return "expected an IPv4 or IPv6 address of this machine";
  }
  if (key == "bridge_alpn" && text.size() > 255)
    return "an ALPN protocol name has at most 255 bytes";
  const bool is_id = key == "remote_clientid" || key == "clientid" || key == "local_clientid";
  if (is_id && (!mqtt::valid_utf8(text) || text.size() > limits::client_id_bytes)) {
    return "not a valid MQTT client id";
  }
  return {};
}

}  // namespace naru::broker
