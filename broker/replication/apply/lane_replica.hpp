// broker/replication/apply/lane_replica.hpp
//
// LaneReplica is the state machine of one lane. It writes the rows of committed records, applies
// them to its own LaneState, and keeps the routes and the journal's horizon in step.
//
// Every replica does the same, also on the leader. A shard that leads the lane works on a copy of
// the state, which it drops when it stops leading. So nothing has to be undone or reloaded.
//
// No IO. Used on the replication thread. Owned by Replication.
#pragma once

#include <memory>
#include <vector>

#include "broker/replication/apply/recent_arrivals.hpp"
#include "broker/replication/apply/stream_tails.hpp"
#include "broker/replication/apply/telemetry_run.hpp"
#include "broker/replication/host/replication_host.hpp"
#include "broker/replication/payloads/lent_payloads.hpp"
#include "broker/replication/payloads/payload_pool.hpp"
#include "broker/replication/snapshot/lane_snapshot.hpp"
#include "broker/session/context/shard_routes.hpp"

namespace naru::broker {

// What the lane replicas of a node share.
struct LaneReplicaContext {
  ReplicationHost& host;
  const ReplicationSettings& settings;
  storage::Horizon& horizon;
  ShardRoutes routes;
  const storage::KvStore* store = nullptr;  // Set when the store is open for writing.
  const PayloadPool* payloads = nullptr;    // Set when the logs are read.
  RecentArrivals arrivals{};
  StreamTails tails{};
  LentPayloads lent_payloads{horizon};
  std::vector<LaneCommit> commits{};    // For the shards; the owner takes them.
  std::uint64_t journal_committed = 0;  // The highest number written.
};

class LaneReplica final : public StateMachine {
 public:
  LaneReplica(LaneReplicaContext& context, LaneId lane)
      : context_(context), state_(std::make_unique<LaneState>(lane, context.settings.page_store)) {}

  // Recovery fills it before the first entry is applied.
  LaneState& state() { return *state_; }
  // Returns a copy for a shard. The records of this term are reported as LaneCommit.
  LoadedLane lead(raft::Term term);
  // Returns 0 if it needs none.
  std::uint64_t oldest_journal_number() const;
  // Releases the journal entries that were kept only for snapshots that have ended.
  void release_postponed();

  bool defer_entry(const raft::EntryData& data) override;
  RowJob prepare_deferred(std::span<const TimedEntry> entries) override;
  bool prepare_entry(BytesView data, StoreMillis proposed_at) override;
  void prepare_erase() override;
  bool prepare_chunk(BytesView chunk, const storage::TimeShift& shift) override;
  void write(std::vector<storage::CommitUnit>& units) const override;
  void apply(std::span<const storage::CommitOutcome> outcomes) override;
  std::size_t sessions() const override { return state_->client_count(); }
  std::shared_ptr<SnapshotSource> open_snapshot() override;
  void load_snapshot(std::function<void(bool)> done) override;

 private:
  struct Prepared {
    storage::Record record;
    storage::MessageRef message;    // Null if the record carries none.
    std::uint64_t lender = 0;       // See storage::JournalEntry.
    Bytes payload_name{};           // Set if other lanes may borrow its payload.
    TelemetryRun run{};             // Unless it is empty, it stands in place of the other members.
    mutable storage::Batch rows{};  // Of `run`, from a RowJob. The first write() takes them.
  };
  // A snapshot that is being received.
  struct Incoming {
    std::vector<OriginRow> origins;
    ArrivalsRow arrivals;                // Until they are written.
    std::vector<std::uint64_t> entries;  // Of the journal, ascending.
    Blocks records;                      // Of the newest chunk. Its runs point into them.
  };

  bool prepare_record(BytesView bytes, const storage::TimeShift& shift);
  static bool add_to_run(std::vector<Prepared>& prepared, LaneId lane, BytesView bytes);
  void share_payload(BytesView name, Prepared& prepared);
  void report(const storage::RecordHead& head, std::uint64_t journal_number);
  // Reports the records of the led term up to this one, none of which has a journal number.
  void report_through(const storage::RecordHead& last);
  bool prepare_broadcast(const NamingRecord& naming, const storage::TimeShift& shift);
  void apply_record(const Prepared& prepared, std::uint64_t journal_number);
  void note_arrival(const Prepared& prepared);
  void take_effects();
  void release(const HorizonChange& change);
  void adopt(LoadedLane loaded);
  LaneId lane() const { return state_->lane(); }

  LaneReplicaContext& context_;
  std::unique_ptr<LaneState> state_;
  raft::Term led_term_ = 0;
  std::uint64_t reported_ =
      0;                 // The index of the last record of that term that its shard knows of.
  bool erases_ = false;  // The next write starts by erasing the lane's rows.
  std::vector<OriginRow> new_origins_;    // Prepared.
  std::vector<OriginRow> stale_origins_;  // Forgotten; their rows go with the next write.
  std::vector<Prepared> prepared_;
  std::optional<Incoming> incoming_;
  Effects effects_;
  // While a snapshot of this replica is read, the journal keeps what it needs.
  std::vector<std::weak_ptr<LaneSnapshot>> snapshots_;
  std::vector<HorizonChange> postponed_;
};

}  // namespace naru::broker
