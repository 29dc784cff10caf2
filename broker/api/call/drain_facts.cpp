// broker/api/call/drain_facts.cpp
#include "broker/api/call/drain_facts.hpp"

#include <algorithm>

#include "broker/replication/placement/quorum_checks.hpp"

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
  std::string names;
  for (const cluster::MemberNumber each : needed)
    names += (names.empty() ? "" : " and ") + member_label(members, each);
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

}  // namespace naru::broker
