// broker/api/own_ids.hpp
//
// A token that is limited to command names must not take an id that another caller needs. An id
// that it chooses for a command or campaign therefore gets the suffix "-TOKEN_ID". The token can
// still address the object by the id that it chose, which resolve_own_id() turns into the stored
// one.
//
// A caller without limits can also read and cancel by that id, unless an object has exactly that
// id. The routes resolve this on the object's leader; see finds_by_chosen_id().
//
// Used on shard 0.
#pragma once

#include "broker/api/route_table.hpp"
#include "broker/session/command/command_sender.hpp"

namespace naru::broker {

// Adds the suffix to the id in the request's path if the caller's token has such an object. Returns
// the error if that cannot be determined. REQUIRES: the call outlives the coroutine.
awaitable<std::optional<HttpResponse>> resolve_own_id(Call* call, const RouteRow* row);

}  // namespace naru::broker
