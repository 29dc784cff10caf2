// test/broker/replication/replica_rig.hpp
//
// ReplicaRig is the ReplicaSet of node 3, whose messages and disk a test drives by hand.
#pragma once

#include <catch2/catch.hpp>

#include "broker/replication/snapshot/snapshot_receiver.hpp"

namespace naru::broker::replica_rig {

// Holds the chunks that were written since the last erasure.
class ChunkMachine final : public StateMachine {
 public:
  bool defer_entry(const raft::EntryData& data) override { return data->starts_with('d'); }
  bool prepare_entry(BytesView, StoreMillis) override { return true; }
  void prepare_erase() override { written.clear(); }
  bool prepare_chunk(BytesView chunk, const storage::TimeShift&) override {
    written += chunk;
    return true;
  }
  void write(std::vector<storage::CommitUnit>&) const override {}
  void apply(std::span<const storage::CommitOutcome>) override {}
  std::shared_ptr<SnapshotSource> open_snapshot() override { return nullptr; }
  void load_snapshot(std::function<void(bool)> done) override {
    loaded.push_back(written);
    done(true);
  }

  Bytes written;
  std::vector<Bytes> loaded;
};

class WritingHost final : public ReplicationHost {
 public:
  Instant now() const override { return time; }
  StoreMillis store_now() const override { return 1; }
  WallMillis wall() const override { return 1; }
  void send_frame(MemberNumber, Bytes) override {}
  void send_urgent_frame(MemberNumber, Bytes) override {}
  bool has_room(MemberNumber) override { return true; }
  void send_mail(MemberNumber, Bytes) override {}
  void submit(std::vector<storage::CommitUnit> units, bool) override {
    unanswered = units.size();
    largest_block = std::max(largest_block, units.back().rows.size_bytes());
  }
  void run_in_background(std::function<void()>, std::function<void()>) override {}
  void run_in_parallel(std::size_t count, std::function<void(std::size_t)> work,
                       std::function<void()> then) override {
    for (std::size_t job = 0; job < count; ++job) work(job);
    then();
  }
  void prepare_lane(std::shared_ptr<LoadedLane>) override {}
  void discard_lane(LaneId) override {}
  void report_commits(std::vector<LaneCommit>) override {}
  void use_leaders(const std::vector<MemberNumber>&, bool, std::function<void()>) override {}
  void use_directory(const cluster::Directory&) override {}
  void fail(const Error& error) override { FAIL(error.text); }

  Instant time;
  std::size_t unanswered = 0;  // The units of the write in progress.
  std::size_t largest_block = 0;
};

inline const raft::Configuration three_voters{1, {1, 2, 3}, {}};

// Group 0 is empty. Group 1 has a copy, whose log ends at term 1, index 1.
inline StoredLogs stored_logs() {
  StoredLogs logs;
  logs.groups.resize(cluster::group_count);
  logs.groups[1].state = {1, 0, false, true, {1, 1}, three_voters};
  logs.groups[1].applied = 1;
  return logs;
}

inline ReplicationSettings settings_with(std::size_t log_bytes) {
  ReplicationSettings settings;
  settings.raft.self = 3;
  settings.log_bytes = log_bytes;
  return settings;
}

struct ReplicaRig {
  explicit ReplicaRig(std::size_t log_bytes = ReplicationSettings{}.log_bytes)
      : settings(settings_with(log_bytes)) {}

  void finish_write() {
    replicas.on_outcomes(std::vector<storage::CommitOutcome>(std::exchange(host.unanswered, 0)));
    replicas.flush();
    replicas.write();
  }
  void finish_writes() {
    replicas.flush();
    replicas.write();
    while (host.unanswered != 0) finish_write();
  }

  WritingHost host;
  ReplicationSettings settings;
  FrameOutbox outbox{host};
  StoredLogs logs = stored_logs();
  ChunkMachine machine;
  Rng rng{1};
  ReplicaSet replicas{
      host, settings, outbox, logs, std::vector<StateMachine*>(cluster::group_count, &machine),
      rng};
  storage::Horizon refill_horizon;
  LentPayloads payloads{refill_horizon};
  SnapshotReceiver receiver{host, replicas, outbox, payloads};
};

// Node 3 leads group 1. Node 1 acknowledges everything, and node 2 nothing.
struct Leader : ReplicaRig {
  explicit Leader(std::size_t log_bytes = ReplicationSettings{}.log_bytes) : ReplicaRig{log_bytes} {
    group().receive(1, raft::Append{1, {1, 1}, 1, 1, 0, {}}, {});
    group().receive(1, raft::TimeoutNow{1}, {});
    finish_writes();
    group().receive(1, raft::VoteResponse{2, false, true, false}, {});
    REQUIRE(group().accepts_proposals());
  }
  raft::Group& group() { return replicas.touch(1).group; }
  void commit(std::size_t bytes) {
    const raft::Index index = group().propose(std::make_shared<const Bytes>(bytes, 'x'), 0);
    group().receive(1, raft::AppendResponse{2, raft::AppendResponse::Result::synced, index}, {});
    finish_writes();
    replicas.tick();
    REQUIRE(replicas[1].applied() == index);
  }
};

}  // namespace naru::broker::replica_rig
