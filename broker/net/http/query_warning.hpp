// broker/net/http/query_warning.hpp
//
// Describes the parts of a query that a route ignores or probably misreads. They get a Warning
// header and not status 400, because existing programs send such queries and rely on the response.
//
// Sans-IO; pure. Any thread. Bounded by query_warnings_max.
// Spec: RFC 7234 section 5.5.
#pragma once

#include "storage/base/bytes.hpp"

namespace naru::broker {

inline constexpr std::size_t query_warnings_max = 8;

// Returns the value of the Warning header, in printable ASCII, or an empty string if the query is
// in order. `known` lists the route's parameters, separated by spaces.
Bytes query_warning(BytesView target, BytesView known);

// Returns true if the space-separated list `known` contains the name.
bool is_known_parameter(BytesView known, BytesView name);

}  // namespace naru::broker
