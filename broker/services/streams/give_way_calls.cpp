// broker/services/streams/give_way_calls.cpp
#include "broker/services/streams/give_way_calls.hpp"

#include <nlohmann/json.hpp>

#include "storage/base/features_6.hpp"

namespace naru::broker {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(DiskYield::Records, bytes, streams)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(DiskYield::Queue, bytes, owners, absent_since)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(DiskYield, expired, sent, queues, stream_bytes)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(GiveWay, expired_through, sessions, sent_through)

namespace {

Json yield_request(BytesView op, const YieldRules& rules) {
  Json streams = Json::array();
  for (const StreamRetention& each : rules.streams) {
    if (!each.can_give_way()) continue;
    streams.push_back(Json::array(
        {each.stream, each.age.count(), each.waits_for_sinks, each.follows_disk, each.sinks}));
  }
  return {{"op", op}, {"streams", std::move(streams)}, {"disk_bytes", rules.disk_bytes}};
}

YieldRules yield_rules_in(const Json& request) {
  YieldRules rules{{}, request.at("disk_bytes").get<std::uint64_t>()};
  for (const Json& each : request.at("streams")) {
    rules.streams.push_back({.stream = each.at(0).get<Bytes>(),
                             .age = Millis{each.at(1).get<std::int64_t>()},
                             .waits_for_sinks = each.at(2).get<bool>(),
                             .follows_disk = each.at(3).get<bool>(),
                             .sinks = each.at(4).get<std::vector<Bytes>>()});
  }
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
  const LaneReplies replies = co_await call_fleet(control, lanes_on_disk(*control),
                                                  yield_request("yield", rules), answer_yield_call);
  DiskYield yield;
  if (replies.gaps.lanes.any()) co_return yield;
  for (const LaneReplies::Part& part : replies.parts)
    yield.add(nlohmann::json::parse(part.body).get<DiskYield>());
  co_return yield;
}

Answer answer_yield_call(Control* control, Json request) {
  const auto yield = std::make_shared<DiskYield>();
  LaneVisitor add = [yield, rules = yield_rules_in(request)](ShardCore& core, LaneState& lane,
                                                             Json&) {
    add_yield(core, lane, rules, *yield);
  };
  HttpResponse visited = co_await visit_lanes(control, std::move(request), 0, std::move(add));
  if (visited.status != 200) co_return visited;
  co_return reply(Json(nlohmann::json(*yield)));
}

awaitable<std::vector<Bytes>> order_give_way(Control* control, YieldRules rules, GiveWay order) {
  Json request = yield_request("give_way", rules);
  request["order"] = nlohmann::json(order);
  const LaneReplies replies = co_await call_fleet(control, lanes_on_disk(*control),
                                                  std::move(request), answer_give_way_call);
  std::vector<Bytes> ended;
  for (const Json& part : replies.bodies()) {
    for (const Json& id : part) ended.push_back(id.get<Bytes>());
  }
  co_return ended;
}

Answer answer_give_way_call(Control* control, Json request) {
  LaneVisitor apply = [rules = yield_rules_in(request),
                       order = nlohmann::json(request.at("order")).get<GiveWay>()](
                          ShardCore& core, LaneState& lane, Json& ended) {
    for (const Bytes& id : give_way(core, lane, rules, order)) ended.push_back(id);
  };
  return visit_lanes(control, std::move(request), Json::array(), std::move(apply));
}

}  // namespace naru::broker
