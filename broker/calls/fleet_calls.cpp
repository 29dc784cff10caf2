// broker/calls/fleet_calls.cpp
#include "broker/calls/fleet_calls.hpp"

#include <nlohmann/json.hpp>

#include "broker/calls/ask.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {

awaitable<LaneReplies> call_fleet(Control* control, LaneSet lanes, Json request, FleetHandler serve,
                                  std::function<void(Json&, const LaneSet&)> complete) {
  LaneCall call{.call = Call{control, {}}.derive("POST", "/v1/internal/fleet"),
                .serve = nullptr,
                .lanes = lanes,
                .peer_seconds = 10};
  call.serve = [serve](const Call& own) {
    return serve(own.control, parse_json(own.request.body).value_or(Json{}));
  };
  call.body_for = [request = std::move(request),
                   complete = std::move(complete)](const LaneSet& led) {
    Json body = request;
    body["lanes"] = lanes_in(led);
    if (complete) complete(body, led);
    return dump(body);
  };
  return call_lanes(std::move(call));
}

awaitable<std::optional<Json>> call_leader(Control* control, std::size_t lane, Json request,
                                           FleetHandler serve) {
  auto calling = call_fleet(control, LaneSet{}.set(lane), std::move(request), serve);
  const LaneReplies replies = co_await std::move(calling);
  if (replies.parts.empty()) co_return std::nullopt;
  co_return parse_json(replies.parts.front().body);
}

Answer visit_lanes(Control* control, Json request, Json answer, LaneVisitor visit) {
  constexpr LaneId lanes_per_step = 32;
  std::map<std::pair<std::uint16_t, int>, std::vector<LaneId>> steps;  // By shard.
  for (const LaneId lane : request.at("lanes").get<std::vector<LaneId>>())
    steps[{lane % control->shards(), lane / lanes_per_step}].push_back(lane);
  const auto shared = std::make_shared<Json>(std::move(answer));
  for (const auto& step : steps) {
    Question<bool> question = [lanes = step.second, shared, visit](ShardCore& core) {
      for (const LaneId lane : lanes) {
        if (lane >= cluster::lane_count || core.tenure(lane) == 0) return false;
        visit(core, core.lanes().lane(lane), *shared);
      }
      return true;
    };
    const bool is_led = co_await ask(control, step.first.first, std::move(question));
    if (!is_led) co_return not_committed();
  }
  co_return reply(*shared);
}

}  // namespace naru::broker
