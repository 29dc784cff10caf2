// tools/naru/cli/api_address.cpp
#include "tools/naru/cli/api_address.hpp"

#include <algorithm>
#include <cstdlib>

namespace naru::tools {
namespace {

// A variable that is filled from a file often ends in a line break.
std::string without_trailing_space(std::string text) {
  return text.erase(text.find_last_not_of(" \t\r\n") + 1);
}

std::string option_or_variable(const std::string& option, const char* variable) {
  return option.empty() ? read_variable(variable) : without_trailing_space(option);
}

}  // namespace

std::string read_variable(const char* name) {
  const char* const value = std::getenv(name);
  return without_trailing_space(value == nullptr ? "" : value);
}

Result<std::optional<RemoteApi>> find_remote_api(const ApiOptions& options) {
  RemoteApi api{options.socket.empty() ? option_or_variable(options.url, "NARU_URL") : "",
                options.context.empty() ? option_or_variable(options.token, "NARU_TOKEN")
                                        : without_trailing_space(options.token),
                option_or_variable(options.cafile, "NARU_API_CAFILE")};
  if (!options.cafile.empty() && !api.url.starts_with("https://"))
    return Error{Errc::invalid, "--api-cafile needs a URL that begins with https://"};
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
