// broker/replication/placement/quorum_checks.cpp
#include "broker/replication/placement/quorum_checks.hpp"

#include <algorithm>
#include <set>

namespace naru::broker {

namespace {

bool is_reached(const ReplicationStatus& status, cluster::MemberNumber member) {
  return std::ranges::count(status.reached, member) != 0;
}

bool may_have_voter(const LaneStatus& group, cluster::MemberNumber member) {
  return group.voters.empty() || std::ranges::count(group.voters, member) != 0;
}

}  // namespace

bool needs_member(const ReplicationStatus& status, const LaneStatus& group,
                  cluster::MemberNumber member) {
  const auto others = std::ranges::count_if(group.in_sync, [&](cluster::MemberNumber each) {
    return each != member && is_reached(status, each);
  });
  return may_have_voter(group, member) &&
         (group.leader == 0 || 2 * others <= std::ssize(group.voters));
}

std::size_t groups_needing(const ReplicationStatus& status, cluster::MemberNumber member) {
  return static_cast<std::size_t>(std::ranges::count_if(
      status.groups, [&](const LaneStatus& group) { return needs_member(status, group, member); }));
}

std::size_t groups_holding(const ReplicationStatus& status, cluster::MemberNumber member) {
  return static_cast<std::size_t>(std::ranges::count_if(
      status.groups, [&](const LaneStatus& group) { return may_have_voter(group, member); }));
}

bool lacks_quorum(const ReplicationStatus& status, const LaneStatus& group) {
  const auto reached = std::ranges::count_if(
      group.voters, [&](cluster::MemberNumber each) { return is_reached(status, each); });
  return group.leader == 0 && 2 * reached <= std::ssize(group.voters);
}

std::vector<cluster::MemberNumber> awaited_voters(const ReplicationStatus& status) {
  std::set<cluster::MemberNumber> awaited;
  for (const LaneStatus& group : status.groups) {
    if (lacks_quorum(status, group)) awaited.insert(group.voters.begin(), group.voters.end());
  }
  for (const cluster::MemberNumber each : status.reached) awaited.erase(each);
  return {awaited.begin(), awaited.end()};
}

}  // namespace naru::broker
