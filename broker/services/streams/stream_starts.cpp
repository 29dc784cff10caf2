// broker/services/streams/stream_starts.cpp
#include "broker/services/streams/stream_starts.hpp"

#include <nlohmann/json.hpp>

#include "broker/session/state/lane_state.hpp"

namespace naru::broker {

awaitable<std::vector<FirstOffset>> ask_stream_starts(Control* control) {
  Json request{{"op", "starts"}};
  auto calling = call_fleet(control, ~LaneSet{}, std::move(request), answer_starts_call);
  const LaneReplies replies = co_await std::move(calling);
  std::vector<FirstOffset> starts;
  for (const Json& part : replies.bodies()) {
    for (const Json& each : part) {
      starts.push_back(
          {each.at(0).get<LaneId>(), each.at(1).get<Bytes>(), each.at(2).get<std::uint64_t>()});
    }
  }
  co_return starts;
}

Answer answer_starts_call(Control* control, Json request) {
  const auto add = [](ShardCore&, LaneState& lane, Json& starts) {
    for (const auto& [name, stream] : lane.streams()) {
      if (stream.first() > 1) starts.push_back(Json::array({lane.lane(), name, stream.first()}));
    }
  };
  return visit_lanes(control, std::move(request), Json::array(), add);
}

}  // namespace naru::broker
