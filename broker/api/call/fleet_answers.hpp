// broker/api/call/fleet_answers.hpp
//
// One node's side of the calls in fleet_calls.hpp. Requests and answers are JSON:
//
//   op       request                          answer
//   select   lanes, pattern, condition        ids
//   count    lanes, id                        counts by state, scanned
//   batch    action, id, request, devices     outcomes: null or [state, at, result] for each device
//   denial   client_id, topic                 denial
//   tags     keys, rows, dry_run, reserved    the status and counts of a TagVerdict
//   sender   lanes, action, name, token_id    see sender_calls.cpp
//
// From Feature::command_senders on, a batch that sends has `sender`: a stored CommandSender.
//
// A batch with `find_unknown` also gets `unknown`: the places of the ids that are no known device.
// Release 2269cbe4 ignores that field. A select with `find_names` gets `names` instead of `ids`:
// the places of unknown_names.hpp that some matching device has. Release 2790be1f ignores that
// field.
//
// A coroutine on shard 0.
#pragma once

#include "broker/net/http/reply.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

class LaneState;
class ShardCore;

// Calls visit(core, lane, answer) for each lane, on its shard. The shards run one after another.
// Returns nothing if this node does not lead all of the lanes.
using LaneVisitor = std::function<void(ShardCore&, LaneState&, Json&)>;
awaitable<std::optional<Json>> visit_lanes(Control* control, std::vector<cluster::LaneId> lanes,
                                           Json start, LaneVisitor visit);

// Returns nothing if this node does not lead all lanes, or could not commit.
awaitable<std::optional<Json>> answer_fleet_call(Control* control, Json call);

}  // namespace naru::broker
