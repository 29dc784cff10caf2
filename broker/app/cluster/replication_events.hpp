// broker/app/cluster/replication_events.hpp
//
// ReplicationEvents logs what has happened in the Raft groups. One failure affects up to 257 of
// them, so each event sums up a second.
//
// Used on the cluster's thread. Owned by NodeReplication.
#pragma once

#include "broker/replication/placement/replication_status.hpp"

namespace naru::broker {

class ReplicationEvents {
 public:
  void follow(const ReplicationStatus& status);

 private:
  ReplicationCounts logged_;
  std::vector<cluster::MemberNumber> slow_disks_;
  bool is_lagging_ = false, has_majority_ = false;
};

}  // namespace naru::broker
