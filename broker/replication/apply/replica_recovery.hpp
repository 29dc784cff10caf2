// broker/replication/apply/replica_recovery.hpp
//
// ReplicaRecovery brings a node's replicas back from its store, or creates them when the node first
// runs at the replicated level. Then Replication takes it over.
//
//   read() --> recover(), with adapt()'s target --> finish(), and commit its rows --> Replication
//
// Reads through KvStore only. Used by the thread that starts the node.
#pragma once

#include <deque>
#include <memory>

#include "broker/replication/apply/lane_replica.hpp"
#include "broker/session/state/recovery.hpp"

namespace naru::broker {

// Its parts refer to each other, so it stays in one place.
struct ReplicaRecovery {
  ReplicaRecovery(ReplicationHost& host, ReplicationSettings its_settings,
                  storage::Horizon& horizon, RouteTable& routes);

  // `start_count` is that of the store.
  Result<void> read(const storage::KvStore& store, const cluster::Directory& directory,
                    std::uint32_t start_count);
  // Directs the rows of lanes to the replicas.
  void adapt(RecoveryTarget& target);
  // Adds the rows that must be committed before the node takes part in any group. `is_restored`:
  // the store may have lost synced writes.
  void finish(const Recovered& recovered, bool is_restored, storage::Batch& rows);
  // As LaneShard::date_streams().
  void date_streams(const std::function<StoreMillis(WallMillis)>& store_time);

  const ReplicationSettings settings;
  LaneReplicaContext context;
  std::deque<LaneReplica> lanes;  // Empty on a witness.
  StoredLogs logs;
};

}  // namespace naru::broker
