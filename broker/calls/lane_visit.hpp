// broker/calls/lane_visit.hpp
//
// How a leader serves a call of call_leaders(): it visits the request's lanes, a few at a time, on
// their shards.
//
// Coroutines on shard 0.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/calls/control.hpp"

namespace naru::broker {

class LaneState;

using LaneList = std::vector<cluster::LaneId>;

// Returns false unless this node leads all the lanes.
awaitable<bool> visit_each_lane(Control* control, LaneList lanes,
                                std::function<void(ShardCore&, LaneState&)> visit);

template <class Reply>
using LaneVisitor = std::function<void(ShardCore&, LaneState&, Reply&)>;

// Lets each lane add to one reply. Refuses unless this node leads all the lanes.
template <class Reply>
awaitable<Served<Reply>> visit_lanes(Control* control, LaneList lanes, LaneVisitor<Reply> visit) {
  const auto sum = std::make_shared<Reply>();
  std::function<void(ShardCore&, LaneState&)> add = [sum, visit = std::move(visit)](
                                                        ShardCore& core, LaneState& lane) {
    visit(core, lane, *sum);
  };
  const bool is_led = co_await visit_each_lane(control, std::move(lanes), std::move(add));
  if (!is_led) co_return std::unexpected{not_committed()};
  co_return std::move(*sum);
}

}  // namespace naru::broker
