// broker/calls/lane_visit.cpp
#include "broker/calls/lane_visit.hpp"

#include <map>

#include "broker/calls/ask.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {

// NOLINTBEGIN(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<bool> visit_each_lane(Control* control, LaneList lanes,
                                std::function<void(ShardCore&, LaneState&)> visit) {
  constexpr LaneId lanes_per_step = 32;
  std::map<std::pair<std::uint16_t, int>, LaneList> steps;  // By shard.
  for (const LaneId lane : lanes)
    steps[{lane % control->shards(), lane / lanes_per_step}].push_back(lane);
  for (const auto& step : steps) {
    Question<bool> question = [some = step.second, visit](ShardCore& core) {
      for (const LaneId lane : some) {
        if (lane >= cluster::lane_count || core.tenure(lane) == 0) return false;
        visit(core, core.lanes().lane(lane));
      }
      return true;
    };
    const bool is_led = co_await ask(control, step.first.first, std::move(question));
    if (!is_led) co_return false;
  }
  co_return true;
}
// NOLINTEND(performance-unnecessary-value-param)

}  // namespace naru::broker
