// broker/app/access/listener_address.hpp
//
// Resolves the address of a TCP listener and binds sockets to it, for the start and for --check.
//
// Does IO. Any thread.
#pragma once

#include <netdb.h>

#include <memory>
#include <string>

#include "broker/config/listener_config.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

using AddressList = std::unique_ptr<addrinfo, void (*)(addrinfo*)>;

// Returns bind_interface, or else the listener's address if that is the name of an interface.
std::string interface_of(const ListenerConfig& listener);

// With an interface, the result is the wildcard addresses. An error does not name the listener.
Result<AddressList> resolve_listener(const ListenerConfig& listener, std::uint16_t port);

// Returns a bound socket, or -1 with errno set. `interface` may be empty.
int bind_socket(const addrinfo& address, const std::string& interface, bool reuse_port);

}  // namespace naru::broker
