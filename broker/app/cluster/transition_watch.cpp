// broker/app/cluster/transition_watch.cpp
#include "broker/app/cluster/transition_watch.hpp"

#include <algorithm>

#include "broker/replication/placement/quorum_checks.hpp"

namespace naru::broker {

void TransitionWatch::mark(ReplicationStatus& status, Instant now) {
  // Starts the clock at the first call.
  const auto is_recent = [&](std::optional<Instant>& since) {
    if (!since) since = now;
    return now - *since <= patience_;
  };
  const auto is_reached = [&](cluster::MemberNumber each) {
    return std::ranges::count(status.reached, each) != 0;
  };
  had_majority_ = had_majority_ || status.has_majority;
  status.is_starting = !had_majority_ && is_recent(started_at_);
  groups_.resize(status.groups.size());
  for (std::size_t id = 0; id < groups_.size(); ++id) {
    LaneStatus& group = status.groups[id];
    Group& past = groups_[id];
    if (group.is_complete) {
      past = {group, std::nullopt, std::nullopt};
      continue;
    }
    if (group.leader != 0 || !status.has_majority) {
      past.leaderless_since.reset();
    } else {
      // A node that has just joined knows no voters until the leader's claim arrives.
      const bool can_elect = group.voters.empty() || !lacks_quorum(status, group);
      group.is_electing = is_recent(past.leaderless_since) && can_elect;
    }
    const bool has_new_leader = past.handover_since || group.leader != past.complete.leader;
    group.is_handed_over =
        past.complete.leader != 0 && has_new_leader && group.voters == past.complete.voters &&
        std::ranges::all_of(group.voters, is_reached) && is_recent(past.handover_since);
    if (!group.is_handed_over) past.complete.leader = 0;
  }
}

}  // namespace naru::broker
