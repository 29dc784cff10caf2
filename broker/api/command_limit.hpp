// broker/api/command_limit.hpp
//
// What a token that is limited to command names may do. Its routes are an allow list, because a
// publish, a desired state or a tag can have the effect of a command. A new route is thus closed.
//
// Used on shard 0 of the node that the client asked; a forwarded request has no grant.
#pragma once

#include "broker/api/route_table.hpp"

namespace naru::broker {

// Returns a GET of the path on behalf of the call, within the same range of time.
Call lookup_call(const Call& call, const std::vector<Bytes>& path);
// Returns a refusal if the request would send or end a command that its grant does not name.
// REQUIRES: the call outlives the coroutine.
awaitable<std::optional<HttpResponse>> refuse_unlisted_command(const Call* call,
                                                               const RouteRow* row);

}  // namespace naru::broker
