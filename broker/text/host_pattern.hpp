// broker/text/host_pattern.hpp
//
// Matches a host against HOST:PORT or *.DOMAIN:PORT, by name and without resolving it. Pure.
#pragma once

#include <string>
#include <string_view>

#include "broker/text/ascii_case.hpp"

namespace naru::broker {

// Returns true for a name or an IP address in which no client library sees a list, a scheme or a
// socket's path. An IPv6 address has no brackets here.
inline bool is_plain_host(std::string_view host) {
  const bool is_v6 = host.find(':') != std::string_view::npos;
  const char* const allowed =
      is_v6 ? "0123456789abcdef:." : "0123456789abcdefghijklmnopqrstuvwxyz.-_";
  return !host.empty() && ascii_lower(host).find_first_not_of(allowed) == std::string::npos;
}

inline std::string join_host_port(std::string_view host, std::string_view port) {
  const bool is_v6 = host.find(':') != std::string_view::npos;
  return (is_v6 ? "[" + ascii_lower(host) + "]:" : ascii_lower(host) + ":").append(port);
}

// `pattern` is a result of join_host_port(). Its '*' stands for exactly one label.
inline bool matches_host(std::string_view pattern, std::string_view host, std::string_view port) {
  if (!is_plain_host(host)) return false;
  const std::string address = join_host_port(host, port);
  if (!pattern.starts_with("*.")) return address == pattern;
  const std::size_t dot = address.find('.');
  return dot != 0 && dot != std::string::npos && address.substr(dot) == pattern.substr(1);
}

}  // namespace naru::broker
