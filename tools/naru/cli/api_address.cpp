// tools/naru/cli/api_address.cpp
#include "tools/naru/cli/api_address.hpp"

#include <algorithm>
#include <cstdlib>

namespace naru::tools {
namespace {

// A variable that is filled from a file often ends in a line break.
std::string option_or_variable(const std::string& option, const char* variable) {
  const char* const value = std::getenv(variable);
  std::string text = option.empty() && value != nullptr ? value : option;
  return text.erase(text.find_last_not_of(" \t\r\n") + 1);
}

}  // namespace

Result<std::optional<RemoteApi>> find_remote_api(const ApiOptions& options) {
  RemoteApi api{options.socket.empty() ? option_or_variable(options.url, "NARU_URL") : "",
                option_or_variable(options.token, "NARU_TOKEN"),
                option_or_variable(options.cafile, "NARU_API_CAFILE")};
  if (api.url.empty()) {
    // On the socket the call would run with all permissions, and not with the token's.
    if (options.token.empty()) return std::optional<RemoteApi>{};
    return Error{Errc::invalid, "--token needs --url or NARU_URL; the Unix socket takes no token"};
  }
  const bool is_http = api.url.starts_with("http://") || api.url.starts_with("https://");
  if (!is_http || api.url.find_first_of("?#@ ") != std::string::npos) {
    return Error{Errc::invalid,
                 "the API's URL must be http://HOST:PORT or https://HOST:PORT, without a user "
                 "name or query"};
  }
  api.url.erase(api.url.find_last_not_of('/') + 1);
  if (api.url.ends_with("/v1")) api.url.resize(api.url.size() - 3);
  if (!std::ranges::all_of(api.token, [](char each) { return each > ' ' && each <= '~'; })) {
    return Error{Errc::invalid, "the token must be one word of printable ASCII"};
  }
  return std::optional{std::move(api)};
}

}  // namespace naru::tools
