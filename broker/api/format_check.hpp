// broker/api/format_check.hpp
//
// Checks a request against the format version before it is forwarded, because a node of an earlier
// release could not name the reason.
//
// A coroutine on shard 0.
#pragma once

#include "broker/api/call/route_table.hpp"

namespace naru::broker {

// Returns a refusal if the request needs a later format version. It first waits a few seconds if
// the version can rise, as it does just after a cluster has formed.
// REQUIRES: the call outlives the coroutine.
awaitable<std::optional<HttpResponse>> refuse_later_format(const Call* call, const RouteRow* row);

}  // namespace naru::broker
