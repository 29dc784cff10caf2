// broker/replication/placement/replication_status.hpp
//
// How far a replicated cluster is from its plan, as one node sees it.
#pragma once

#include <cstddef>
#include <vector>

#include <boost/container/small_vector.hpp>

#include "cluster/lanes/directory.hpp"
#include "cluster/raft/messages.hpp"

namespace naru::broker {

struct LaneStatus {
  cluster::MemberNumber leader = 0;  // 0 if this node knows of none.
  // As the latest known leader reported them, or else as this node's replica has them.
  boost::container::small_vector<cluster::MemberNumber, 4> voters, in_sync;
  bool is_complete = false;  // It has a leader, and exactly the planned replicas are in sync.

  cluster::raft::Index applied = 0;    // By this node's copy of the lane; 0 if it has none.
  cluster::raft::Index committed = 0;  // As far as this node knows.

  // Set by TransitionWatch, and only for what operators are shown.
  bool is_electing = false;     // It has no leader, but a majority, and has not waited long.
  bool is_handed_over = false;  // It was complete, and only its leader is changing.
  bool operator==(const LaneStatus&) const = default;
};

// A lane that can never elect a leader again, although every member is running.
struct StuckLane {
  cluster::LaneId lane = 0;
  cluster::MemberNumber heir = 0;  // Has the newest copy, if there is any.
  bool has_copy = false;
  bool operator==(const StuckLane&) const = default;
};

// Since this node's start, except for the last two.
struct ReplicationCounts {
  std::uint64_t ticks = 0;
  std::uint64_t elections = 0;       // In which this node was a candidate.
  std::uint64_t leader_changes = 0;  // New terms of lanes that this node has seen served.
  std::uint64_t refills = 0;         // Snapshots that this node has installed.
  // Of the groups that this node leads:
  std::uint64_t lag_max = 0;    // The most committed entries that a reachable follower lacks.
  std::uint64_t refilling = 0;  // Reachable followers that need a snapshot.
  bool operator==(const ReplicationCounts&) const = default;
};

struct ReplicationStatus {
  std::vector<LaneStatus> groups;               // By GroupId.
  std::vector<cluster::MemberNumber> may_lead;  // Neither witnesses, drained nor replaced.
  bool has_majority = false;     // This node reaches a majority of the cluster log's voters.
  bool has_outage = false;       // A lane has had no leader for longer than a handover takes.
  bool awaits_handover = false;  // A lane has yet to go to its preferred leader.
  bool is_draining = false;
  std::size_t moves_pending = 0;
  bool is_witness = false;
  bool are_roles_known = false;  // Until every member has reported its role, the plan may change.
  std::vector<cluster::MemberRole> roles{};  // By member number, from 1.

  std::vector<cluster::MemberNumber> reached{};  // Including this node.
  // Removed without force, so a group may still count them as voters.
  std::vector<cluster::MemberNumber> removed{};
  cluster::MemberNumber yields_to = 0;  // See LinkCuts.
  std::vector<StuckLane> stuck{};
  cluster::raft::Term highest_term = 0;  // Of all groups.
  ReplicationCounts counts{};
  std::vector<cluster::MemberNumber> slow_disks{};  // See DiskPace.
  bool is_starting = false;  // Set by TransitionWatch until the first majority, for a few seconds.
  bool operator==(const ReplicationStatus&) const = default;
};

}  // namespace naru::broker
