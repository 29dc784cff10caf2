// broker/api/fleet/fleet_answers.hpp
//
// One node's side of the calls in fleet_calls.hpp. Requests and answers are JSON:
//
//   op       request                          answer
//   select   lanes, pattern, condition        ids
//   count    lanes, id                        counts by state, scanned
//   batch    action, id, request, devices     outcomes: null or [state, at, result] for each device
//   denial   client_id, topic                 denial
//   tags     keys, rows, dry_run, reserved    the status and counts of a TagVerdict
//
// A batch with `find_unknown` also gets `unknown`: the places of the ids that are no known device.
// Release 2269cbe4 ignores that field. A select with `find_names` gets `names` instead of `ids`:
// the places of unknown_names.hpp that some matching device has. Release 2790be1f ignores that
// field.
//
// A coroutine on shard 0.
#pragma once

#include "broker/http/reply.hpp"

namespace naru::broker {

// Returns nothing if this node does not lead all lanes, or could not commit.
awaitable<std::optional<Json>> answer_fleet_call(Control* control, Json call);

}  // namespace naru::broker
