// broker/app/access/listener_check.cpp
#include "broker/app/access/listener_check.hpp"

#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <optional>
#include <string>
#include <utility>

#include "broker/app/access/listener_address.hpp"

namespace naru::broker {
namespace {

using Finding = std::pair<Problem::Kind, std::string>;

struct Binding {
  bool overlaps(const Binding& other) const {
    const auto is_wildcard = [](const std::string& each) {
      return each == "0.0.0.0" || each == "::";
    };
    return family == other.family && listener->port == other.listener->port &&
           listener->port != 0 &&
           (host == other.host || is_wildcard(host) || is_wildcard(other.host)) &&
           (interface == other.interface || interface.empty() || other.interface.empty());
  }

  const ListenerConfig* listener = nullptr;
  int family = 0;
  std::string host, interface;
};

Binding binding_of(const ListenerConfig& listener, const addrinfo& address) {
  std::array<char, NI_MAXHOST> host{};
  ::getnameinfo(address.ai_addr, address.ai_addrlen, host.data(), host.size(), nullptr, 0,
                NI_NUMERICHOST);
  return {&listener, address.ai_family, host.data(), interface_of(listener)};
}

// Returns errno, or 0.
int try_binding(const addrinfo& address, const std::string& interface) {
  const int fd = bind_socket(address, interface, false);
  if (fd < 0) return errno;
  ::close(fd);
  return 0;
}

std::optional<Finding> check_binding(const ListenerConfig& listener, std::vector<Binding>& bound) {
  using Kind = Problem::Kind;
  const auto addresses = resolve_listener(listener, listener.port);
  if (!addresses) return Finding{Kind::error, addresses.error().text};
  std::optional<Finding> finding;
  const std::size_t before = bound.size();
  int lack = 0;
  for (const addrinfo* each = addresses->get(); each != nullptr; each = each->ai_next) {
    Binding binding = binding_of(listener, *each);
    const int error = try_binding(*each, binding.interface);
    if (error == EADDRINUSE) {
      finding = {
          Kind::notice,
          "the port is in use; unless this broker has it, stop the other program before the start"};
    } else if (error == EACCES) {
      finding = {Kind::notice, "ports below 1024 need CAP_NET_BIND_SERVICE at the start"};
    } else if (error != 0) {
      lack = error;
      continue;
    }
    for (std::size_t i = 0; i < before; ++i) {
      if (!binding.overlaps(bound[i])) continue;
      return Finding{Kind::error, "listener " + name_of(*bound[i].listener) +
                                      " has this address already; choose another port"};
    }
    bound.push_back(std::move(binding));
  }
  if (bound.size() != before) return finding;
  return Finding{Kind::error,
                 std::string{std::strerror(lack)} + "; use an address of this machine"};
}

}  // namespace

std::vector<Problem> problems_of_listeners(const Config& config) {
  std::vector<Problem> problems;
  std::vector<Binding> bound;
  for (const ListenerConfig& listener : config.listeners) {
    if (listener.is_unix || listener.optional) continue;
    const std::optional<Finding> finding = check_binding(listener, bound);
    if (!finding) continue;
    const SourceLine* const place = find_place(listener.places, "listener");
    problems.push_back({finding->first, place != nullptr ? place->file : "(default)",
                        place != nullptr ? place->line : 0,
                        "listener " + name_of(listener) + ": " + finding->second});
  }
  return problems;
}

}  // namespace naru::broker
