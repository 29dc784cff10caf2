// tools/naru/cli/api_address.hpp
//
// Decides between the broker's Unix socket and its network listener, from the command line and the
// environment.
#pragma once

#include <optional>

#include "tools/naru/cli/exit_code.hpp"

namespace naru::tools {

struct RemoteApi {
  std::string url;     // Without a slash at its end.
  std::string token;   // May be empty; the health checks need none.
  std::string cafile;  // Empty for the system's CAs.
};

// Returns the environment variable without trailing white space, or an empty string.
std::string read_variable(const char* name);

// Returns nothing if the socket is to be used. The order is --url or --socket, then $NARU_URL.
Result<std::optional<RemoteApi>> find_remote_api(const ApiOptions& options);

}  // namespace naru::tools
