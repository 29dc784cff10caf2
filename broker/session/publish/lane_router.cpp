// broker/session/publish/lane_router.cpp
#include "broker/session/publish/lane_router.hpp"

#include <algorithm>

#include "broker/session/hop/joined_report.hpp"

namespace naru::broker {

OpenPublish* LaneRouter::on(const hop::Committed& committed) {
  OpenPublish* const open = open_.find(committed.number & ~half_answer);
  if (open == nullptr) return nullptr;
  const MemberNumber node = member_of(committed.by);
  OpenPublish::FarPart* const part = open->find_unanswered(node);
  // The loss of a node has settled its parts already.
  if (part == nullptr && node != settings_.cluster.member) return nullptr;
  // Any two halves of a node make one answer.
  if ((committed.number & half_answer) != 0 && std::erase(open->half_answered, node) == 0) {
    open->half_answered.push_back(node);
    ++open->parts;  // This answer settles one part, and the other half is still open.
  } else if (part != nullptr) {
    part->answered = true;
  }
  return open;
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
