// broker/net/http/cors.hpp
//
// Lets the web apps of listed origins call the API from a browser. No cookie is allowed: a caller
// sends its token in a header. Pure functions. Spec: Fetch Standard, 3.3.
#pragma once

#include <span>

#include "broker/net/http/http_message.hpp"

namespace naru::broker {

// Returns the header lines that every response to this request needs.
Bytes cors_fields(const HttpRequest& request, std::span<const Bytes> origins);
// Returns nothing unless the request is a preflight, which has no credential.
std::optional<HttpResponse> answer_preflight(const HttpRequest& request,
                                             std::span<const Bytes> origins);

}  // namespace naru::broker
