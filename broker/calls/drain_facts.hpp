// broker/calls/drain_facts.hpp
//
// Whether the drained members of a replicated cluster can be stopped. A drained member still votes,
// so a majority can survive the stop of either of two drained members, and not the stop of both.
//
// No IO; pure functions of a ReplicationStatus. No decision of the replication depends on them.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/calls/member_facts.hpp"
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
// Returns the other running, drained members that must not be stopped together with this node.
// The result is empty unless this node, `self`, is drained.
std::vector<cluster::MemberNumber> list_stop_conflicts(const ReplicationStatus& status,
                                                       const std::vector<MemberFacts>& members,
                                                       cluster::MemberNumber self);

struct StopObstacle {
  std::string failure;          // Programs may read it, so its released texts do not change.
  std::string explanation;      // For people, with the other members and the remedy.
  bool is_catching_up = false;  // Set if it ends once reachable replicas have answered.
};
// Returns why this node must not be stopped, or nothing if every majority allows that.
std::optional<StopObstacle> find_stop_obstacle(const ReplicationStatus& status,
                                               const std::vector<MemberFacts>& members,
                                               cluster::MemberNumber self);
// Returns true if this node leads a lane that an undrained replica could lead instead.
bool can_hand_over_lane(const ReplicationStatus& status, cluster::MemberNumber self);

}  // namespace naru::broker
