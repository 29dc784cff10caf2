// broker/replication/placement/replica_steering.hpp
//
// ReplicaSteering moves the groups that this node leads towards the directory's plan, one safe step
// at a time. To replace a replica it adds a learner, promotes it once it has caught up, and then
// removes the old voter. It also erases this node's copies of groups that have removed it.
//
// No IO. Used on the replication thread. Owned by Replication.
#pragma once

#include <map>

#include "broker/replication/placement/leadership.hpp"
#include "broker/replication/placement/peer_reports.hpp"
#include "broker/replication/placement/peer_times.hpp"

namespace naru::broker {

class ReplicaSteering {
 public:
  ReplicaSteering(ReplicationHost& host, const ReplicationSettings& settings, ReplicaSet& replicas,
                  const Leadership& leadership, const PeerTimes& peers, const PeerReports& reports)
      : host_(host),
        settings_(settings),
        replicas_(replicas),
        leadership_(leadership),
        peers_(peers),
        reports_(reports) {}

  void tick(const cluster::Directory& directory);
  // Returns true if the preferred leader of any lane is fit to lead it, and does not yet.
  bool awaits_handover(const cluster::Directory& directory) const;
  // Erases a follower's damaged copy, which the group's leader then refills.
  void erase_if_damaged(GroupId id, const cluster::Directory& directory);

 private:
  using Members = std::vector<MemberNumber>;

  void steer(GroupId id, const cluster::Directory& directory);
  std::optional<raft::Configuration> next_configuration(const raft::Group& group,
                                                        const Members& wanted) const;
  // Of two voters, the one with the lower handicap is the better leader.
  unsigned handicap(GroupId id, MemberNumber voter, const cluster::Directory& directory) const;
  // Returns a follower whose handicap is the lowest and below this node's, or 0.
  MemberNumber fitter_follower(GroupId id, const cluster::Directory& directory) const;
  bool is_caught_up(const raft::Group& group, MemberNumber voter) const;
  MemberNumber successor(GroupId id, const cluster::Directory& directory) const;
  void erase_if_removed(GroupId id);

  ReplicationHost& host_;
  const ReplicationSettings& settings_;
  ReplicaSet& replicas_;
  const Leadership& leadership_;
  const PeerTimes& peers_;
  const PeerReports& reports_;
  std::map<GroupId, Instant> removed_since_;
  std::size_t transfer_load_ = 0;  // Of recent transfers. Each tick works some of it off.
};

}  // namespace naru::broker
