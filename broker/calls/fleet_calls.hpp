// broker/calls/fleet_calls.hpp
//
// Lane calls through POST /v1/internal/fleet. A request is a JSON object with `op` and `lanes`, and
// its handler fails unless this node leads them. Repeating a call is harmless.
//
// Coroutines on shard 0.
#pragma once

#include "broker/calls/lane_calls.hpp"

namespace naru::broker {

class LaneState;

using FleetHandler = Answer (*)(Control* control, Json request);

// `complete` adds what the request needs for the lanes of one leader.
awaitable<LaneReplies> call_fleet(Control* control, LaneSet lanes, Json request, FleetHandler serve,
                                  std::function<void(Json&, const LaneSet&)> complete = nullptr);
// Returns nothing if the lane's leader did not answer.
awaitable<std::optional<Json>> call_leader(Control* control, std::size_t lane, Json request,
                                           FleetHandler serve);

// Calls visit(core, lane, answer) for the request's lanes, a few at a time, on their shards.
using LaneVisitor = std::function<void(ShardCore&, LaneState&, Json&)>;
Answer visit_lanes(Control* control, Json request, Json answer, LaneVisitor visit);

}  // namespace naru::broker
