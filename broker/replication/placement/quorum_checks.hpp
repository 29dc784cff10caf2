// broker/replication/placement/quorum_checks.hpp
//
// Finds out which members the Raft groups cannot do without. Removals, drains and the advice to
// operators all rest on these answers.
//
// No IO; pure functions.
#pragma once

#include <cstddef>
#include <vector>

#include "broker/replication/placement/replication_status.hpp"

namespace naru::broker {

// Returns true unless the group is known to have a working majority without the member.
bool needs_member(const ReplicationStatus& status, const LaneStatus& group,
                  cluster::MemberNumber member);
// Returns the number of such groups.
std::size_t groups_needing(const ReplicationStatus& status, cluster::MemberNumber member);
// Returns the number of groups of which the member is, or may be, a voter.
std::size_t groups_holding(const ReplicationStatus& status, cluster::MemberNumber member);
// Returns true if a group has no leader, and too few reachable voters to elect one.
bool lacks_quorum(const ReplicationStatus& status, const LaneStatus& group);
// Returns the unreachable voters of those groups. Each must return, or be removed by force.
std::vector<cluster::MemberNumber> awaited_voters(const ReplicationStatus& status);

}  // namespace naru::broker
