// broker/replication/placement/lane_restarts.hpp
//
// LaneRestarts finds the lanes that have lost their voters for good, and carries out the restarts
// that the directory orders. The heir of a lane becomes the only voter of a new log. It keeps its
// copy if it has one, and starts empty otherwise. The plan then adds the other replicas.
//
// No IO. Used on the replication thread. Owned by Replication.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "broker/replication/placement/peer_reports.hpp"
#include "broker/replication/placement/replication_status.hpp"
#include "broker/replication/snapshot/snapshot_receiver.hpp"

namespace naru::broker {

class LaneRestarts {
 public:
  LaneRestarts(ReplicationHost& host, const ReplicationSettings& settings, ReplicaSet& replicas,
               SnapshotReceiver& receiver, const PeerReports& reports)
      : host_(host),
        settings_(settings),
        replicas_(replicas),
        receiver_(receiver),
        reports_(reports) {}

  void tick(const cluster::Directory& directory);
  const std::vector<StuckLane>& stuck() const { return stuck_; }

 private:
  // Returns nothing unless all members work, reach each other, and see the lane without a leader.
  std::optional<StuckLane> find_heir(LaneId lane, const cluster::Directory& directory) const;
  void follow(LaneId lane, const cluster::LaneRestart& restart);
  void begin_log(LaneId lane, const cluster::LaneRestart& restart);

  ReplicationHost& host_;
  const ReplicationSettings& settings_;
  ReplicaSet& replicas_;
  SnapshotReceiver& receiver_;
  const PeerReports& reports_;
  std::map<LaneId, Instant> suspected_since_;
  std::map<LaneId, raft::Term> begun_;  // The restarts that this run has carried out.
  std::vector<StuckLane> stuck_;
};

}  // namespace naru::broker
