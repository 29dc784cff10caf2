// broker/config/listener_config.hpp
//
// ListenerConfig is one `listener` section of a configuration: where to listen and who may connect.
// Its table is in listener_options.cpp.
//
// Sans-IO. A value, part of Config.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/access_config.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {

// In the order of the words in the table.
enum class SocketDomain : std::uint8_t { ipv4, ipv6 };

enum class ClientIdFrom : std::uint8_t { none, username, cn };
enum class ListenerProtocol : std::uint8_t { mqtt, websockets, http_api, http_firmware };
enum class TlsVersion : std::uint8_t { v1_2, v1_3, v1_1, v1_0 };  // The last two mean 1.2.

// The options that few listeners use.
struct RareListenerOptions {
  std::string bind_interface;  // Takes precedence over the address.
  std::string mount_point, http_dir, psk_hint;
  std::string accepted_versions;  // As refused_versions() reads them.
  std::string own_id_prefix;      // Overrides auto_id_prefix.
  bool ignores_certificate_dates = false;
  std::vector<std::string> trusted_proxies;  // As TrustedProxies::add() reads them.

  bool operator==(const RareListenerOptions&) const = default;
};

// Its AccessConfig counts under per_listener_settings.
struct ListenerConfig : AccessConfig, RareListenerOptions {
  std::uint16_t port = 1883;            // 0: the kernel chooses (`listener auto`).
  std::string address;                  // Empty: every address of the machine.
  bool is_unix = false;                 // `listener 0 PATH`: address is the path.
  bool optional = false;                // An address the machine lacks is no error.
  std::optional<bool> allow_anonymous;  // Set: overrides Config::allow_anonymous.
  std::int64_t max_connections = -1;    // -1 or 0: as many as the system allows.
  std::uint8_t max_qos = 2;             // Of what a client publishes, and is granted.
  std::optional<SocketDomain> socket_domain;
  std::string socket_mode;  // Of a Unix socket, in octal digits; empty: 660.
  ClientIdFrom clientid_from = ClientIdFrom::none;
  std::string password_file, acl_file;  // Override the global ones.
  std::string certfile, keyfile;        // Both or neither; both: TLS.
  std::string cafile, capath, crlfile;
  std::optional<TlsVersion> tls_version;  // The least; not set: 1.2.
  std::string ciphers, ciphersuites;
  bool require_certificate = false;
  bool use_identity_as_username = false, use_subject_as_username = false;

  std::uint8_t proxy_version = 0;  // Of the PROXY protocol; 0: not spoken.
  ListenerProtocol protocol = ListenerProtocol::mqtt;
  std::vector<std::string> websockets_origin, api_origin;

  KeyPlaces places;

  bool has_tls() const { return !certfile.empty() || !psk_hint.empty(); }
  bool is_api() const { return protocol == ListenerProtocol::http_api; }
  bool serves_firmware() const { return protocol == ListenerProtocol::http_firmware; }
  // Returns the word of the option, or an empty string for a listener of MQTT.
  std::string_view http_protocol() const {
    return is_api() ? "http_api" : serves_firmware() ? "http_firmware" : "";
  }
  bool is_http() const { return !http_protocol().empty(); }
  // Returns true if a proxy terminates TLS, and must report a verified client certificate.
  bool needs_proxy_certificate() const {
    return require_certificate && proxy_version == 2 && !has_tls();
  }
  bool operator==(const ListenerConfig&) const = default;
};

const std::vector<OptionRow<ListenerConfig>>& listener_options();
// Global keys that are a listener's own under per_listener_settings.
const std::vector<OptionRow<ListenerConfig>>& own_options();
inline bool is_loopback(std::string_view address) {
  return address == "127.0.0.1" || address == "::1" || address == "localhost";
}
ListenerConfig default_listener();
// Copies what makes its TLS context: files, versions, ciphers.
void copy_tls(ListenerConfig& to, const ListenerConfig& from);
// What stands behind the word `listener`.
std::string name_of(const ListenerConfig& listener);
// Returns a bit for each protocol level that the list, such as "4, 5", leaves out. Returns nothing
// if it names none.
std::optional<std::uint8_t> refused_versions(std::string_view accepted);
// Returns an error message, or an empty string.
std::string fault_of_listener_text(std::string_view key, std::string_view text);
std::optional<unsigned> parse_mode(std::string_view text);

}  // namespace naru::broker
