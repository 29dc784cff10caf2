// broker/config/mosquitto_values.cpp
#include "broker/config/mosquitto_values.hpp"

#include <algorithm>
#include <array>
#include <cstdint>

#include "broker/text/parse_number.hpp"

namespace naru::broker {
namespace {

struct Floor {
  std::string_view key;
  std::int64_t below = 0, counts_as = 0;
};

constexpr auto floors = std::to_array<Floor>({
    {"max_inflight_messages"},
    {"max_inflight_bytes"},
    {"max_queued_messages"},
    {"max_queued_bytes"},
    {"bridge_max_packet_size"},
    {"max_connections", 0, -1},
    {"global_max_connections", 0, -1},
    {"global_max_clients", 0, -1},
    {"keepalive_interval", 0, 5},
    {"bridge_receive_maximum", 1, 1000},
    {"idle_timeout", 1, 1},
    {"threshold", 1, 1},
});

constexpr auto replaceable_keys = std::to_array<std::string_view>(
    {"acl_file", "bridge_keyfile", "bridge_tcp_keepalive", "accept_protocol_versions", "cafile",
     "capath", "certfile", "ciphers", "ciphers_tls1.3", "clientid_prefixes", "crlfile", "keyfile",
     "mount_point", "password_file", "psk_file", "restart_timeout"});

}  // namespace

std::string normalize_value(const OptionSpec& spec, std::string_view value) {
  if (spec.type == OptionType::text) return std::string{value};
  value = trim(value);
  std::string word{value.substr(0, value.find_first_of(" \t#"))};
  if (spec.type != OptionType::integer && spec.type != OptionType::bytes) return word;
  const bool is_hex = word.starts_with("0x") || word.starts_with("0X");
  const std::string digits = word.substr(is_hex ? 2 : word.starts_with('+') ? 1 : 0);
  const auto number = parse_number<std::int64_t>(digits, is_hex ? 16 : 10);
  if (!number) return word;
  const auto* const floor = std::ranges::find(floors, spec.key, &Floor::key);
  return std::to_string(floor != floors.end() && *number < floor->below ? floor->counts_as
                                                                        : *number);
}

bool may_be_replaced(std::string_view key) {
  return std::ranges::count(replaceable_keys, key) != 0;
}

}  // namespace naru::broker
