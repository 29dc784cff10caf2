// broker/app/access/listener_address.cpp
#include "broker/app/access/listener_address.hpp"

#include <net/if.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>

namespace naru::broker {

std::string interface_of(const ListenerConfig& listener) {
  if (!listener.bind_interface.empty()) return listener.bind_interface;
  const bool is_interface = !listener.is_unix && ::if_nametoindex(listener.address.c_str()) != 0;
  return is_interface ? listener.address : std::string{};
}

Result<AddressList> resolve_listener(const ListenerConfig& listener, std::uint16_t port) {
  const std::string interface = interface_of(listener);
  if (!interface.empty() && ::if_nametoindex(interface.c_str()) == 0) {
    return Error{Errc::not_found,
                 "there is no network interface '" + interface + "'; 'ip link' lists them"};
  }
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  if (listener.socket_domain) {
    hints.ai_family = *listener.socket_domain == SocketDomain::ipv4 ? AF_INET : AF_INET6;
  }
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE;
  const bool is_wildcard = listener.address.empty() || !interface.empty();
  addrinfo* list = nullptr;
  const int code = ::getaddrinfo(is_wildcard ? nullptr : listener.address.c_str(),
                                 std::to_string(port).c_str(), &hints, &list);
  if (code == 0) return AddressList{list, &::freeaddrinfo};
  return Error{Errc::invalid, std::string{::gai_strerror(code)} +
                                  "; use an address of this machine" +
                                  (listener.socket_domain ? " that matches socket_domain" : "")};
}

int bind_socket(const addrinfo& address, const std::string& interface, bool reuse_port) {
  const int fd = ::socket(address.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return -1;
  const int on = 1;
  ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (reuse_port) ::setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
  if (address.ai_family == AF_INET6) ::setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on);
  const bool has_device =
      interface.empty() || ::setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, interface.c_str(),
                                        static_cast<socklen_t>(interface.size())) == 0;
  if (has_device && ::bind(fd, address.ai_addr, address.ai_addrlen) == 0) return fd;
  const int error = errno;
  ::close(fd);
  errno = error;
  return -1;
}

}  // namespace naru::broker
