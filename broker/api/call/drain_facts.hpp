// broker/api/call/drain_facts.hpp
//
// What operators are shown of the drained members of a replicated cluster. A drained member still
// votes, so each of two drained members can be safe to stop although both together are not.
//
// No IO; pure functions of a ReplicationStatus. No decision of the replication depends on them.
#pragma once

#include <string>
#include <vector>

#include "broker/api/call/member_facts.hpp"
#include "broker/replication/placement/replication_status.hpp"

namespace naru::broker {

// Returns the drained members, including those that are stopped.
std::vector<cluster::MemberNumber> drained_members(const ReplicationStatus& status,
                                                   const std::vector<MemberFacts>& members);
// Returns the running, drained voters of the groups that have no majority without them.
std::vector<cluster::MemberNumber> needed_drained_members(const ReplicationStatus& status,
                                                          const std::vector<MemberFacts>& members);
// Returns the warning of the status, or an empty string if all drained members can be stopped.
std::string drain_warning(const ReplicationStatus& status, const std::vector<MemberFacts>& members);
// Returns true if groups need the member, but each has a majority of other reachable voters. That
// is so after every handover, until the voters have answered the new leader.
bool awaits_only_replicas(const ReplicationStatus& status, cluster::MemberNumber member);

}  // namespace naru::broker
