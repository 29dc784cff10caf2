// broker/services/streams/give_way_calls.cpp
#include "broker/services/streams/give_way_calls.hpp"

#include "broker/calls/peer_call.hpp"
#include "storage/base/features_6.hpp"

namespace naru::broker {
namespace {

YieldRules without_fixed_streams(YieldRules rules) {
  std::erase_if(rules.streams, [](const StreamRetention& each) { return !each.can_give_way(); });
  return rules;
}

// A replica also stores lanes that others lead. All lanes give way alike, so that the devices of
// one leader do not lose their history for the rest.
LaneSet lanes_on_disk(Control& control) {
  if (control.replication() && supports(control.format().version, feature::give_way))
    return ~LaneSet{};
  LaneSet led;
  for (std::size_t lane = 0; lane < led.size(); ++lane)
    led[lane] = control.leader_of(static_cast<LaneId>(lane)) == 0;
  return led;
}

}  // namespace

awaitable<DiskYield> ask_disk_yield(Control* control, YieldRules rules) {
  MeasureYield::Request request{without_fixed_streams(std::move(rules))};
  const auto replies = co_await call_leaders<MeasureYield>(
      own_call(control), lanes_on_disk(*control), std::move(request));
  DiskYield yield;
  if (replies.gaps.lanes.any()) co_return yield;
  for (const auto& part : replies.parts) yield.add(part.reply);
  co_return yield;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a call.
awaitable<Served<DiskYield>> MeasureYield::serve(Call call, Request request) {
  auto add = [rules = std::move(request.rules)](ShardCore& core, LaneState& lane, Reply& yield) {
    add_yield(core, lane, rules, yield);
  };
  return visit_lanes<Reply>(call.control, std::move(request.lanes), std::move(add));
}

awaitable<std::vector<Bytes>> order_give_way(Control* control, YieldRules rules, GiveWay order) {
  ApplyGiveWay::Request request{without_fixed_streams(std::move(rules)), std::move(order)};
  const auto replies = co_await call_leaders<ApplyGiveWay>(
      own_call(control), lanes_on_disk(*control), std::move(request));
  std::vector<Bytes> ended;
  for (const auto& part : replies.parts)
    ended.insert(ended.end(), part.reply.begin(), part.reply.end());
  co_return ended;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a call.
awaitable<Served<ApplyGiveWay::Reply>> ApplyGiveWay::serve(Call call, Request request) {
  auto apply = [rules = std::move(request.rules), order = std::move(request.order)](
                   ShardCore& core, LaneState& lane, Reply& ended) {
    for (Bytes& id : give_way(core, lane, rules, order)) ended.push_back(std::move(id));
  };
  return visit_lanes<Reply>(call.control, std::move(request.lanes), std::move(apply));
}

}  // namespace naru::broker
