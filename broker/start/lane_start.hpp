// broker/start/lane_start.hpp
//
// Loads a node's lanes from its store, and starts its shards. After a rollback the lanes skip the
// numbers that they may have used, and after a start with a wrong clock they hold their commands.
//
//   recover_lanes() --> the caller syncs the first rows --> start_shard() for each shard
//
// Reads through KvStore only. Used by the thread that starts the node, before any shard runs.
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "broker/replication/apply/replica_recovery.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/start/restore_record.hpp"
#include "broker/start/start_decision.hpp"

namespace naru::broker {

// The parts of a node that a recovery fills.
struct RecoveringNode {
  std::vector<ShardCore*> shards;
  RouteTable& routes;
  storage::Horizon& horizon;
  std::function<bool(LaneId)> leads;    // It does not apply to replicas.
  ReplicaRecovery* replicas = nullptr;  // Null unless the lanes are replicated; read() was called.
  bool is_only_member = false;          // Of its replicated cluster.
  bool drops_retained = false;          // The stored retained messages are erased, not loaded.
  // The path of the file that asks to hold the open commands and campaigns, if it exists.
  std::string hold_request;
  std::optional<RestoreRecord> loss{};  // Set if the store lacks acknowledged writes.
};

struct RecoveredLanes {
  Recovered counts;
  std::vector<Bytes> unreadable_devices;  // One for each row of a device that cannot be decoded.
  bool has_skipped_offsets = false;
};

// Adds the rows that store its decisions to `first_rows`.
Result<RecoveredLanes> recover_lanes(const storage::KvStore& store, const RecoveringNode& node,
                                     const storage::NodeRow& row, const LastRun& last,
                                     WallMillis now, storage::Batch& first_rows);

// What all shards of a node start with.
struct ShardStart {
  const LastRun& last;
  DowntimeCounts downtime_counts = DowntimeCounts::automatic;
  bool is_clock_doubted = false;     // A peer may have ended the doubt of the start already.
  WallMillis boots_doubt_until = 0;  // The result of BootHistory::begin().
  std::function<StoreMillis(WallMillis)> store_time_of;  // Dates the stored stream records.
  std::atomic<std::size_t>* held_commands = nullptr;     // See CommandHolds::Start.
  const std::atomic<StoreMillis>* missed = nullptr;
};

void start_shard(ShardCore& core, const ShardStart& start, Instant now, StoreMillis store_now,
                 WallMillis wall);

}  // namespace naru::broker
