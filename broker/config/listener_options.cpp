// The table of a listener's options, and what only several of them show to be wrong.

#include <algorithm>

#include "broker/config/access_options.hpp"
#include "broker/config/api_config.hpp"
#include "broker/config/config.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/mqtt/transport/trusted_proxies.hpp"
#include "broker/text/parse_number.hpp"
#include "broker/text/url_text.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {
namespace {

using enum OptionType;

template <auto member>
OptionRow<ListenerConfig> rare(OptionSpec spec) {
  return access_option<member, ListenerConfig>(spec);
}

// mosquitto's older word for clientid_from.
OptionRow<ListenerConfig> use_username_as_clientid(OptionSpec spec) {
  return {spec,
          [](ListenerConfig& one, const OptionValue& value) {
            one.clientid_from = std::get<bool>(value) ? ClientIdFrom::username : ClientIdFrom::none;
          },
          [](const ListenerConfig& one) {
            return std::vector<OptionValue>{one.clientid_from == ClientIdFrom::username};
          }};
}

// A line about certificates that would do nothing is an error: the listener would be open.
std::vector<ConfigFault> faults_of_tls(const ListenerConfig& one) {
  std::vector<ConfigFault> faults;
  const auto add = [&](std::string_view key, std::string_view text) {
    faults.push_back({std::string{key}, std::string{key} + " " + std::string{text}});
  };
  const bool tls = !one.certfile.empty() && !one.keyfile.empty();
  const bool trusts = !one.cafile.empty() || !one.capath.empty();
  if (!one.certfile.empty() && !tls) add("certfile", "needs a keyfile in the same listener");
  if (!one.keyfile.empty() && !tls) add("keyfile", "needs a certfile in the same listener");
  const bool psk = !one.psk_hint.empty();
  if (psk && tls) add("psk_hint", "conflicts with certfile: use a listener for each");
  const std::pair<std::string_view, bool> only_with_tls[] = {
      {"cafile", !one.cafile.empty()},
      {"capath", !one.capath.empty()},
      {"crlfile", !one.crlfile.empty()},
      {"require_certificate", one.require_certificate && !one.needs_proxy_certificate()},
  };
  for (const auto& [key, set] : only_with_tls) {
    if (set && !tls) add(key, "needs certfile and keyfile in the same listener");
  }
  if (one.require_certificate && tls && !trusts) {
    add("require_certificate", "needs a cafile or capath to verify client certificates");
  }
  const std::pair<std::string_view, bool> identities[] = {
      {"clientid_from", one.clientid_from == ClientIdFrom::cn},
      {"use_identity_as_username", one.use_identity_as_username},
      {"use_subject_as_username", one.use_subject_as_username}};
  for (const auto& [key, set] : identities) {
    if (!set || one.require_certificate || (psk && key != "clientid_from")) continue;
    add(key, key == "clientid_from" ? "cn needs require_certificate true"
                                    : "needs require_certificate true");
  }
  return faults;
}

std::vector<ConfigFault> faults_of_proxies(const ListenerConfig& one) {
  std::vector<ConfigFault> faults;
  const auto add = [&](bool applies, const std::string& key, const char* text) {
    if (applies) faults.push_back({key, key + " " + text});
  };
  const std::vector<std::string>& proxies = one.trusted_proxies;
  const bool has_unix = std::ranges::count(proxies, "unix") != 0;
  add(!proxies.empty() && one.protocol == ListenerProtocol::mqtt && one.proxy_version == 0,
      "trusted_proxy",
      "needs enable_proxy_protocol, 'protocol websockets' or 'protocol http_api' in the same "
      "listener");
  add(has_unix && !one.is_unix, "trusted_proxy",
      "unix applies only to 'listener 0 PATH': write the proxy's IP address");
  add(!proxies.empty() && !has_unix && one.is_unix, "trusted_proxy",
      "matches no peer of a Unix socket: add 'trusted_proxy unix'");
  add(one.needs_proxy_certificate() && proxies.empty(), "require_certificate",
      "needs certfile and keyfile in the same listener, or trusted_proxy with the address of the "
      "proxy that verifies the certificates");
  add(one.needs_proxy_certificate() && one.use_subject_as_username, "use_subject_as_username",
      "needs certfile and keyfile, because a PROXY header has only the common name: set "
      "use_identity_as_username instead");
  return faults;
}

}  // namespace

// clang-format off
const std::vector<OptionRow<ListenerConfig>>& listener_options() {
  using R = RareListenerOptions;
  static const std::vector<OptionRow<ListenerConfig>> rows = {
    option<&ListenerConfig::allow_anonymous>({.key = "listener_allow_anonymous", .type = boolean, .reloadable = true, .help = "Overrides allow_anonymous for this listener."}),
    option<&ListenerConfig::max_connections>({.key = "max_connections", .type = integer, .default_text = "-1", .min = -1, .max = 10'000'000, .help = "Maximum connections on this listener; -1 or 0 for no limit, or for 1024 with protocol http_api and 4096 with http_firmware."}),
    option<&ListenerConfig::max_qos>({.key = "max_qos", .type = integer, .default_text = "2", .max = 2, .help = "Maximum QoS of publishes, wills and new subscriptions on this listener, announced to MQTT 5 clients. A client that exceeds it is disconnected with 0x9B (QoS not supported). Subscriptions are granted at most this QoS."}),
    option<&ListenerConfig::max_qos>({.key = "maximum_qos", .type = integer, .default_text = "2", .max = 2, .help = "mosquitto's alias of max_qos."}),
    option<&ListenerConfig::clientid_from>({.key = "clientid_from", .type = word, .default_text = "none", .words = "none username cn", .reloadable = true, .help = "Override the client id. username uses the user name and rejects clients without one. cn does the same with the certificate's common name, and needs require_certificate true."}),
    use_username_as_clientid({.key = "use_username_as_clientid", .type = boolean, .reloadable = true, .help = "mosquitto's form of clientid_from: true means username, false means none."}),
    option<&ListenerConfig::optional>({.key = "listener_optional", .type = boolean, .default_text = "false", .help = "Start without this listener if the machine does not have its address."}),
    option<&ListenerConfig::socket_domain>({.key = "socket_domain", .type = word, .words = "ipv4 ipv6", .help = "Listen only on this address family. Defaults to both."}),
    option<&ListenerConfig::socket_mode>({.key = "socket_mode", .help = "Octal permissions of the Unix socket of 'listener 0 PATH'. Defaults to 660: the broker's user and group."}),
    option<&ListenerConfig::certfile>({.key = "certfile", .reloadable = true, .help = "PEM server certificate, followed by its chain. With keyfile it enables TLS."}),
    option<&ListenerConfig::keyfile>({.key = "keyfile", .reloadable = true, .help = "PEM private key for certfile, without a passphrase."}),
    option<&ListenerConfig::cafile>({.key = "cafile", .reloadable = true, .help = "PEM file of the CAs that sign client certificates."}),
    option<&ListenerConfig::capath>({.key = "capath", .reloadable = true, .help = "Directory of CA certificates, prepared with 'openssl rehash'."}),
    option<&ListenerConfig::require_certificate>({.key = "require_certificate", .type = boolean, .default_text = "false", .help = "Accept only clients with a valid certificate. With enable_proxy_protocol 2 and without certfile, a trusted_proxy must have verified it."}),
    option<&ListenerConfig::use_identity_as_username>({.key = "use_identity_as_username", .type = boolean, .default_text = "false", .help = "Use the certificate's common name as the user name, without a password. Needs require_certificate true. With psk_hint, uses the PSK identity."}),
    option<&ListenerConfig::use_subject_as_username>({.key = "use_subject_as_username", .type = boolean, .default_text = "false", .help = "Like use_identity_as_username, but with the whole subject, such as CN=car1,O=Fleet."}),
    option<&ListenerConfig::crlfile>({.key = "crlfile", .reloadable = true, .help = "PEM file of certificate revocation lists, one for each CA. A reload disconnects clients whose certificate has been revoked."}),
    option<&ListenerConfig::tls_version>({.key = "tls_version", .type = word, .words = "tlsv1.2 tlsv1.3 tlsv1.1 tlsv1", .reloadable = true, .help = "Minimum TLS version. Defaults to tlsv1.2; tlsv1.1 and tlsv1 are treated as tlsv1.2."}),
    option<&ListenerConfig::ciphers>({.key = "ciphers", .reloadable = true, .help = "TLS 1.2 ciphers, in the format of 'openssl ciphers'."}),
    option<&ListenerConfig::ciphersuites>({.key = "ciphers_tls1.3", .reloadable = true, .help = "TLS 1.3 cipher suites, in the format of 'openssl ciphers -ciphersuites'."}),
    option<&ListenerConfig::proxy_version>({.key = "enable_proxy_protocol", .type = integer, .default_text = "0", .max = 2, .help = "PROXY protocol version that every connection must start with, 1 or 2; 0 disables it. Without trusted_proxy, any client that reaches this listener can forge its source address."}),
    rare<&R::trusted_proxies>({.key = "trusted_proxy", .repeats = true, .help = "Address or range of a proxy, such as 10.0.0.0/24, or unix on a Unix socket. A websockets or http_api listener takes the client's address from the X-Forwarded-For of these peers only. With enable_proxy_protocol, other peers are rejected."}),
    option<&ListenerConfig::protocol>({.key = "protocol", .type = word, .default_text = "mqtt", .words = "mqtt websockets http_api http_firmware", .help = "Protocol of this listener, with TLS if certfile and keyfile are set. websockets is MQTT over WebSocket. http_api serves the HTTP API to clients with a token. http_firmware serves the downloads of firmware_url."}),
    option<&ListenerConfig::websockets_origin>({.key = "websockets_origin", .repeats = true, .help = "Allowed WebSocket origin, such as https://fleet.example. If not set, all origins are allowed."}),
    option<&ListenerConfig::api_origin>({.key = "api_origin", .repeats = true, .help = "Origin of a web app that may call this http_api listener from a browser, such as https://app.fleet.example. If not set, only the dashboard can."}),
    rare<&R::http_dir>({.key = "http_dir", .help = "Directory whose files a websockets listener serves to plain HTTP requests, without authentication. Hidden files and files above 4M are not served."}),
    rare<&R::bind_interface>({.key = "bind_interface", .help = "Accept connections only on this network interface, whatever its addresses are. Overrides the listener's address."}),
    rare<&R::mount_point>({.key = "mount_point", .help = "Prefix, such as flat1/, that is added to the topics and filters of this listener's clients and removed from the messages they get. ACLs and rules see the whole topic."}),
    rare<&R::psk_hint>({.key = "psk_hint", .help = "Enable TLS with the pre-shared keys of psk_file. The text is sent to TLS 1.2 clients."}),
    rare<&R::accepted_versions>({.key = "accept_protocol_versions", .default_text = "3,4,5", .help = "Accepted protocol levels: 3 is MQTT 3.1, 4 is MQTT 3.1.1 and 5 is MQTT 5."}),
    rare<&R::own_id_prefix>({.key = "listener_auto_id_prefix", .help = "Overrides auto_id_prefix for this listener."}),
    rare<&R::ignores_certificate_dates>({.key = "disable_client_cert_date_checks", .type = boolean, .default_text = "false", .help = "Accept client certificates that have expired or are not yet valid."}),
    option<&ListenerConfig::password_file>({.key = "listener_password_file", .reloadable = true, .help = "Overrides password_file for this listener."}),
    option<&ListenerConfig::acl_file>({.key = "listener_acl_file", .reloadable = true, .help = "Overrides acl_file for this listener."}),
  };
  return rows;
}

const std::vector<OptionRow<ListenerConfig>>& own_options() {
  static const std::vector<OptionRow<ListenerConfig>> rows = with_access_options<ListenerConfig>({
    option<&ListenerConfig::allow_anonymous>({.key = "allow_anonymous", .type = boolean, .reloadable = true, .help = "Allow clients without a user name on this listener. If not set, they are rejected."}),
    option<&ListenerConfig::password_file>({.key = "password_file", .reloadable = true, .help = "File of user names and password hashes for this listener."}),
    option<&ListenerConfig::acl_file>({.key = "acl_file", .reloadable = true, .help = "File of topic permissions for clients of this listener."}),
  });
  return rows;
}
// clang-format on

bool allows_anonymous(const Config& config, const ListenerConfig& one) {
  return one.allow_anonymous.value_or(!config.per_listener_settings && config.allow_anonymous);
}

const std::string& password_file_of(const Config& config, const ListenerConfig& one) {
  const bool is_own = config.per_listener_settings || !one.password_file.empty();
  return is_own ? one.password_file : config.password_file;
}

const std::string& acl_file_of(const Config& config, const ListenerConfig& one) {
  return config.per_listener_settings || !one.acl_file.empty() ? one.acl_file : config.acl_file;
}

ListenerConfig default_listener() {
  ListenerConfig one;
  set_defaults(one, listener_options());
  set_defaults(one, own_options());
  return one;
}

void copy_tls(ListenerConfig& to, const ListenerConfig& from) {
  to.certfile = from.certfile;
  to.keyfile = from.keyfile;
  to.cafile = from.cafile;
  to.capath = from.capath;
  to.crlfile = from.crlfile;
  to.tls_version = from.tls_version;
  to.ciphers = from.ciphers;
  to.ciphersuites = from.ciphersuites;
}

const AccessConfig& access_of(const Config& config, const ListenerConfig& one) {
  if (config.per_listener_settings) return one;
  return config;
}

const KeyPlaces& places_of(const Config& config, const ListenerConfig& one) {
  return config.per_listener_settings ? one.places : config.places;
}

bool proves_users(const Config& config, const ListenerConfig& one) {
  return !password_file_of(config, one).empty() || access_of(config, one).takes_tokens() ||
         !access_of(config, one).auth_http_url.empty();
}

std::vector<ConfigFault> faults_of(const ListenerConfig& one) {
  std::vector<ConfigFault> faults;
  const auto add = [&](std::string_view key, std::string text) {
    faults.push_back({std::string{key}, std::move(text)});
  };
  if (one.is_unix && one.address.empty()) {
    add("listener", "'listener 0' needs the path of a Unix socket, such as /run/naru/mqtt.sock");
  }
  if (one.is_unix && one.address.size() > limits::unix_path_bytes) {
    add("listener", "the path of a Unix socket has at most 107 bytes: choose a shorter one");
  }
  if (one.is_unix && one.socket_domain) {
    add("socket_domain", "a Unix socket has no socket_domain: remove the line");
  }
  if (!one.socket_mode.empty()) {
    if (!one.is_unix) {
      add("socket_mode", "socket_mode applies only to 'listener 0 PATH': remove the line");
    } else if (!parse_mode(one.socket_mode)) {
      add("socket_mode", "socket_mode must be an octal mode from 000 to 777, such as 660");
    }
  }
  if (!one.websockets_origin.empty() && one.protocol != ListenerProtocol::websockets) {
    add("websockets_origin", "websockets_origin needs 'protocol websockets' in the same listener");
  }
  if (!one.api_origin.empty() && !one.is_api())
    add("api_origin", "api_origin needs 'protocol http_api' in the same listener");
  for (const ConfigFault& fault : faults_of_api_listener(one)) faults.push_back(fault);
  for (const ConfigFault& fault : faults_of_tls(one)) faults.push_back(fault);
  for (const ConfigFault& fault : faults_of_proxies(one)) faults.push_back(fault);
  for (const ConfigFault& fault : faults_of_access(one)) faults.push_back(fault);
  return faults;
}

std::string name_of(const ListenerConfig& listener) {
  std::string name =
      listener.is_unix || listener.port != 0 ? std::to_string(listener.port) : "auto";
  if (!listener.address.empty()) name.append(" ").append(listener.address);
  return name;
}

std::optional<std::uint8_t> refused_versions(std::string_view accepted) {
  accepted = accepted.substr(0, accepted.find('#'));
  constexpr unsigned all = 1u << 3 | 1u << 4 | 1u << 5;
  unsigned refused = all;
  for (const char c : accepted) {
    if (c >= '3' && c <= '5') refused &= ~(1u << (c - '0'));
  }
  if (refused == all || accepted.find_first_not_of("345, \t") != accepted.npos) return std::nullopt;
  return static_cast<std::uint8_t>(refused);
}

std::string fault_of_listener_text(std::string_view key, std::string_view text) {
  if (key == "mount_point" && (!mqtt::valid_topic(text) || text.starts_with("$share"))) {
    return "it must be the start of a topic, without '+' or '#'";
  }
  if (key == "api_origin" && !is_browser_origin(text)) {
    return "it must be a scheme and a host in lower case, without a path or a default port, such "
           "as https://app.fleet.example or http://localhost:5173";
  }
  if (key == "trusted_proxy") return std::string{transport::TrustedProxies{}.add(text)};
  if (key == "accept_protocol_versions" && !refused_versions(text)) {
    return "expected some of 3, 4 and 5, separated by commas";
  }
  if (key.ends_with("auto_id_prefix") && (text.size() > 50 || !mqtt::valid_utf8(text))) {
    return "it must be at most 50 bytes of UTF-8";
  }
  return {};
}

std::optional<unsigned> parse_mode(std::string_view text) {
  const auto mode = parse_number<unsigned>(text, 8);
  return mode && *mode <= 0777 ? mode : std::nullopt;
}

}  // namespace naru::broker
