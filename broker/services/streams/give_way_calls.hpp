// broker/services/streams/give_way_calls.hpp
//
// The calls by which a node with a short disk reaches the leaders of the lanes that it stores.
//
// Coroutines on shard 0.
#pragma once

#include "broker/calls/fleet_calls.hpp"
#include "broker/shard/retention/lane_yield.hpp"

namespace naru::broker {

// Returns an empty yield unless every lane has answered, because a part would break the order.
awaitable<DiskYield> ask_disk_yield(Control* control, YieldRules rules);
Answer answer_yield_call(Control* control, Json request);

// Returns the sessions that were ended.
awaitable<std::vector<Bytes>> order_give_way(Control* control, YieldRules rules, GiveWay order);
Answer answer_give_way_call(Control* control, Json request);

}  // namespace naru::broker
