// tools/naru/client/server_address.cpp
#include "tools/naru/client/server_address.hpp"

#include <cstddef>
#include <cstring>

#include <netdb.h>
#include <netinet/in.h>

namespace naru::tools {

Result<ServerAddress> resolve(const std::string& host, std::uint16_t port) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const std::string service = std::to_string(port);
  const int error = getaddrinfo(host.c_str(), service.c_str(), &hints, &found);
  if (error != 0) {
    return Error{Errc::unavailable, "the host '" + host + "' is not known: " + gai_strerror(error)};
  }
  // An IPv4 address first: brokers listen there more often than not.
  const addrinfo* chosen = found;
  for (const addrinfo* at = found; at != nullptr; at = at->ai_next) {
    if (at->ai_family == AF_INET) {
      chosen = at;
      break;
    }
  }
  ServerAddress server;
  server.text = host + ":" + service;
  std::memcpy(&server.address, chosen->ai_addr, chosen->ai_addrlen);
  server.size = chosen->ai_addrlen;
  freeaddrinfo(found);
  return server;
}

// Where a port stands is the same for both families.
ServerAddress at_port(ServerAddress server, std::uint16_t port) {
  const std::uint16_t wire = htons(port);
  auto* const bytes = reinterpret_cast<char*>(&server.address);
  std::memcpy(bytes + offsetof(sockaddr_in, sin_port), &wire, sizeof wire);
  server.text = server.text.substr(0, server.text.rfind(':') + 1) + std::to_string(port);
  return server;
}

}  // namespace naru::tools
