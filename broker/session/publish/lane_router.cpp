// broker/session/publish/lane_router.cpp
#include "broker/session/publish/lane_router.hpp"

#include <algorithm>

namespace naru::broker {

OpenPublish* LaneRouter::on(const hop::Committed& committed) {
  OpenPublish* const open = open_.find(committed.number);
  const MemberNumber node = member_of(committed.by);
  if (open == nullptr || node == settings_.cluster.member) return open;
  return open->answered_by(node) ? open : nullptr;  // The loss of the node has settled it already.
}

void LaneRouter::count_unwanted(const std::vector<LaneId>& lanes, const Matches& matches) {
  for (const LaneId lane : lanes) {
    const auto is_in_lane = [lane](const Route& route) {
      const bool is_stored = route.kind == Route::Kind::session || route.kind == Route::Kind::lane;
      return is_stored && route.place == lane;
    };
    if (settings_.cluster.inherited.test(lane) &&
        std::ranges::none_of(matches.routes, is_in_lane)) {
      ++counters_.dropped_node_removed;
    }
  }
}

}  // namespace naru::broker
