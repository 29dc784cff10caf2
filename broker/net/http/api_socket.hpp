// broker/net/http/api_socket.hpp
//
// Opens the API's Unix socket, which only the broker's user and root can use.
//
// Does IO. Called once, before the server accepts.
#pragma once

#include <optional>
#include <string>

#include <sys/types.h>

#include "storage/base/result.hpp"

namespace naru::broker {

// Returns a listening descriptor, which the caller owns. The socket has mode 0600. One that a dead
// process left at the path is replaced; Errc::busy means that a process still listens there.
Result<int> open_api_socket(const std::string& path);

// Returns the user id of the connected peer, or nothing unless it is the broker's user or root.
std::optional<uid_t> permitted_user(int connection);

}  // namespace naru::broker
