// broker/api/json_body.hpp
//
// Checks the syntax of a request's body for every route that reads one.
//
// No IO. Any thread. Linear in the body.
#pragma once

#include <optional>

#include "broker/api/route_table.hpp"

namespace naru::broker {

// Removes a byte order mark from the body. Returns a refusal with the position of the fault if the
// rest is not JSON. An empty body is left to the route.
std::optional<HttpResponse> check_json_body(const RouteRow& row, Bytes& body);

}  // namespace naru::broker
