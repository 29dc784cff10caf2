// broker/calls/drain_facts.cpp
#include "broker/calls/drain_facts.hpp"

#include <algorithm>
#include <ranges>
#include <set>

#include "broker/replication/placement/quorum_checks.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {
namespace {

using MemberNumbers = std::vector<cluster::MemberNumber>;

bool reaches_majority_without(const ReplicationStatus& status, const LaneStatus& group,
                              const MemberNumbers& stopped) {
  const auto others = std::ranges::count_if(group.voters, [&](cluster::MemberNumber each) {
    return std::ranges::count(status.reached, each) != 0 && std::ranges::count(stopped, each) == 0;
  });
  return 2 * others > std::ssize(group.voters);
}

constexpr const char* force_remedy = "; to stop the whole cluster, run naru drain --force";

std::string join_member_labels(const std::vector<MemberFacts>& members,
                               const MemberNumbers& numbers) {
  std::string names;
  for (const cluster::MemberNumber each : numbers)
    names += (names.empty() ? "" : " and ") + member_label(members, each);
  return names;
}

// REQUIRES: a group needs this node.
std::string describe_lost_majority(const ReplicationStatus& status, cluster::MemberNumber self) {
  const bool is_for_log = status.groups.size() > cluster::cluster_log &&
                          needs_member(status, status.groups[cluster::cluster_log], self);
  const std::size_t lanes = groups_needing(status, self) - (is_for_log ? 1 : 0);
  if (lanes == 0) return "the cluster log would lose its majority without this node";
  return std::to_string(lanes) + " lanes would lose their majority without this node";
}

// Returns the cause and the remedy, to follow describe_lost_majority(). Empty if neither is known.
std::string explain_lost_majority(const ReplicationStatus& status,
                                  const std::vector<MemberFacts>& members,
                                  cluster::MemberNumber self) {
  std::set<cluster::MemberNumber> absent;
  bool has_few_voters = false;
  for (const LaneStatus& group : status.groups) {
    if (std::ranges::count(group.voters, self) == 0 ||
        reaches_majority_without(status, group, {self}))
      continue;
    absent.insert(group.voters.begin(), group.voters.end());
    has_few_voters = has_few_voters || group.voters.size() < 3;
  }
  for (const cluster::MemberNumber each : status.reached) absent.erase(each);
  if (!absent.empty()) {
    return "; start " + join_member_labels(members, {absent.begin(), absent.end()}) +
           (absent.size() == 1 ? ", which is unreachable" : ", which are unreachable") +
           force_remedy;
  }
  if (!has_few_voters) return {};
  return std::string{"; add a node, because fewer than three replicas cannot spare one"} +
         force_remedy;
}

std::string describe_stop_conflicts(const std::vector<MemberFacts>& members,
                                    const MemberNumbers& conflicts) {
  return join_member_labels(members, conflicts) + (conflicts.size() == 1 ? " is" : " are") +
         " drained too, and the cluster would lose a majority if this node stopped as well; run "
         "naru drain --undo on a node that stays" +
         force_remedy;
}

}  // namespace

MemberNumbers drained_members(const ReplicationStatus& status,
                              const std::vector<MemberFacts>& members) {
  MemberNumbers drained;
  for (const MemberFacts& each : members) {
    if (each.number == 0 || each.number > status.roles.size()) continue;
    // This node knows of its own drain before the cluster log has recorded it.
    if (each.state == "self" ? status.is_draining : status.roles[each.number - 1u].is_draining)
      drained.push_back(each.number);
  }
  return drained;
}

MemberNumbers needed_drained_members(const ReplicationStatus& status,
                                     const std::vector<MemberFacts>& members) {
  const MemberNumbers drained = drained_members(status, members);
  MemberNumbers needed;
  for (const cluster::MemberNumber each : drained) {
    const auto needs_it = [&](const LaneStatus& group) {
      return std::ranges::count(group.voters, each) != 0 &&
             !reaches_majority_without(status, group, drained);
    };
    if (std::ranges::count(status.reached, each) != 0 &&
        std::ranges::any_of(status.groups, needs_it))
      needed.push_back(each);
  }
  return needed;
}

std::string drain_warning(const ReplicationStatus& status,
                          const std::vector<MemberFacts>& members) {
  const MemberNumbers needed = needed_drained_members(status, members);
  if (needed.empty() || !status.has_majority) return {};
  const std::string names = join_member_labels(members, needed);
  if (needed.size() == 1) {
    return names +
           " is drained, but must not be stopped, or the cluster would lose a majority; wait until "
           "naru drain on that node prints 'safe to stop'";
  }
  return names +
         " are drained, but must not be stopped at the same time, or the cluster would lose a "
         "majority; stop only one, and run naru drain --undo on the rest";
}

bool awaits_only_replicas(const ReplicationStatus& status, cluster::MemberNumber member) {
  const MemberNumbers stopped{member};
  return groups_needing(status, member) != 0 &&
         std::ranges::all_of(status.groups, [&](const LaneStatus& group) {
           return !needs_member(status, group, member) ||
                  reaches_majority_without(status, group, stopped);
         });
}

MemberNumbers list_stop_conflicts(const ReplicationStatus& status,
                                  const std::vector<MemberFacts>& members,
                                  cluster::MemberNumber self) {
  if (!status.is_draining) return {};
  const MemberNumbers drained = drained_members(status, members);
  MemberNumbers conflicts;
  for (const cluster::MemberNumber other : drained) {
    const auto needs_either = [&](const LaneStatus& group) {
      return std::ranges::count(group.voters, self) != 0 &&
             std::ranges::count(group.voters, other) != 0 &&
             !reaches_majority_without(status, group, drained);
    };
    if (other != self && std::ranges::count(status.reached, other) != 0 &&
        std::ranges::any_of(status.groups, needs_either))
      conflicts.push_back(other);
  }
  return conflicts;
}

std::optional<StopObstacle> find_stop_obstacle(const ReplicationStatus& status,
                                               const std::vector<MemberFacts>& members,
                                               cluster::MemberNumber self) {
  const MemberNumbers conflicts = list_stop_conflicts(status, members, self);
  const std::string lost =
      groups_needing(status, self) == 0 ? "" : describe_lost_majority(status, self);
  if (!conflicts.empty()) {
    const std::string conflict = describe_stop_conflicts(members, conflicts);
    return StopObstacle{lost.empty() ? conflict : lost, conflict, false};
  }
  if (!lost.empty()) {
    const std::string cause = explain_lost_majority(status, members, self);
    return StopObstacle{lost, lost + cause, awaits_only_replicas(status, self)};
  }
  // The cluster log orders the drains. A node that has applied its own knows every earlier one, so
  // of two drains that begin together, at least one sees the other.
  const bool is_recorded =
      self != 0 && self <= status.roles.size() && status.roles[self - 1u].is_draining;
  if (!status.is_draining || is_recorded) return std::nullopt;
  const std::string unrecorded = "the cluster log has not recorded this drain yet";
  return StopObstacle{unrecorded, unrecorded, status.has_majority};
}

bool can_hand_over_lane(const ReplicationStatus& status, cluster::MemberNumber self) {
  const auto could_lead = [&](cluster::MemberNumber each) {
    return each != self && std::ranges::count(status.may_lead, each) != 0 &&
           std::ranges::count(status.reached, each) != 0;
  };
  const auto can_go = [&](const LaneStatus& lane) {
    return lane.leader == self && std::ranges::any_of(lane.in_sync, could_lead);
  };
  return status.has_majority &&
         std::ranges::any_of(status.groups | std::views::take(cluster::lane_count), can_go);
}

}  // namespace naru::broker
