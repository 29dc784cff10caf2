// broker/config/host_port.hpp
//
// HostPort is where another machine is called, as the operator writes it: HOST or HOST:PORT, an
// IPv6 address in brackets where a port follows. Names are resolved by who calls.
//
// Sans-IO; pure. Values, as long as the word they are made of.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace naru::broker {

struct HostPort {
  std::string host;
  std::uint16_t port = 0;

  bool operator==(const HostPort&) const = default;
};

// `port`: where the word has none. Nothing: it has no host, or what follows is no port.
std::optional<HostPort> parse_host_port(std::string_view word, std::uint16_t port);

}  // namespace naru::broker
