// broker/start/start_decision.hpp
//
// decide_start() makes the decisions with which a node's run begins: whether its store was rolled
// back, its incarnation, the store time at which it resumes, and whether it trusts its clock.
//
// A store is rolled back if it may lack writes that readers or other nodes have seen. A start must
// then not reuse the numbers of those writes.
//
// No IO. Used by the thread that starts the node.
#pragma once

#include <cstdint>

#include "broker/session/context/downtime_counts.hpp"
#include "broker/session/context/shard_settings.hpp"
#include "broker/session/peer/cluster_clock.hpp"
#include "storage/tables/meta.hpp"

namespace naru::broker {

// The evidence of a rollback or of refused writes in a data directory.
// broker/app/store/rollback.hpp has the files.
struct StoreMarks {
  bool is_restored = false;          // The file rolled_back or backup.json exists.
  bool has_unsynced_writes = false;  // The machine stopped during a run with `durability written`.
  bool has_deferred_writes = false;  // A run deferred writes, and did not stop in order.
  bool has_torn_tail = false;        // The write-ahead log ends in a damaged write.
  bool has_lost_writes = false;      // They were synced, and the log no longer has them.
  WallMillis refused_until = 0;      // Just after the last failed commit of any run, or 0.
};

enum class Rollback : std::uint8_t {
  none,
  deferred_writes,  // Only what QoS 0 messages have written; see CommitUnit::is_deferrable.
  unsynced_writes,  // The start count survived, since it is always synced.
  anything,
};

struct SystemClockState {
  WallMillis wall = 0;
  bool is_synchronized = false;
};

struct StartOptions {
  DowntimeCounts downtime_counts = DowntimeCounts::automatic;
  bool has_replicas = false;  // Other nodes have copies of this node's lanes.
  FaultSwitch<PlantedFault> planted;
};

// The rows that earlier runs have left. In a new store they have their default values.
struct StoredRuns {
  storage::NodeRow node;  // Its incarnation already counts this start.
  storage::StopRow stop;
  storage::TimeRow time;
  storage::ClockRow clock;
  storage::ClockTrustRow trust;
};

// `fresh_node` is the node's id if the store has none.
Result<StoredRuns> read_stored_runs(const storage::KvStore& store, std::uint64_t fresh_node);

// The evidence that the system clock is wrong.
enum class ClockDoubt : std::uint8_t {
  none,
  is_behind,  // It shows a time before the last run ended.
  lost_sync,  // It was synchronized in the last run, or was still doubted.
};

// What a start concludes about the last run and the time since. Constant afterwards.
struct LastRun {
  bool was_stopped = false;      // It ended in order.
  WallMillis until = 0;          // The last time that it has stored; 0 if there was no run.
  StoreMillis store_until = 0;   // The same in store time.
  StoreMillis resumes_at = 0;    // The store time at which this run starts.
  WallMillis downtime = 0;       // According to the system clock.
  bool doubts_downtime = false;  // A clock may be wrong, so that time does not count.
  bool defers_downtime = false;  // It counts once a peer has checked the clock.
  ClockDoubt clock_doubt = ClockDoubt::none;
  storage::ClockTrustRow clock_trust;  // As the first rows leave it.
  Rollback rollback = Rollback::none;
  // An operator has put the store back. Damage to its log is a rollback, but not a restore.
  bool is_restored = false;
  // A run may have refused reports before this time without storing that, so guards do not rely on
  // older values. It is 0 if no commit has failed, and never later than the start.
  WallMillis refused_until = 0;

  bool doubts_clock() const { return clock_doubt != ClockDoubt::none; }
};

struct StartDecision {
  storage::NodeRow node;
  LastRun last_run;
  storage::ClockRow clock;
  storage::Batch first_rows;  // They must be synced before the node serves.
};

StartDecision decide_start(const StoreMarks& marks, const SystemClockState& clock,
                           const StartOptions& options, StoredRuns stored);

// Sets the fields that name this run and describe the last one.
void describe_run(const storage::NodeRow& node, const LastRun& last, ShardSettings& settings);

// `is_accepted` means that the operator vouches for the system clock.
ClockTrust trust_in_clock(const LastRun& last, bool is_synchronized, bool is_accepted);

// Returns the part of a deferred downtime that no peer's store time accounts for. `wall` is the
// cluster's time, and `own_offset` how far the system clock is ahead of it. `own_store` is the
// store time without any missed time.
StoreMillis uncounted_downtime(const LastRun& last, const ClusterClock& cluster, WallMillis wall,
                               std::int64_t own_offset, StoreMillis own_store);

}  // namespace naru::broker
