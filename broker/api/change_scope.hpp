// broker/api/change_scope.hpp
//
// Keeps a request from changing more than it says. A name that would narrow or redirect the change
// is refused unless the route reads it. The names come from the route table, so a new filter of a
// GET is refused by the DELETE beside it.
//
// No IO. Any thread. Linear in the size of the request.
#pragma once

#include "broker/api/route_table.hpp"

namespace naru::broker {

// Returns a response with status 400, or nothing if the route can run.
std::optional<HttpResponse> refuse_ignored_scope(const RouteRow& row, const HttpRequest& request);

}  // namespace naru::broker
