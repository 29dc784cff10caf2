// test/broker/replication/snapshot_receiver_test.cpp
#include "broker/replication/snapshot_receiver.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::snapshot_receiver_test {
namespace {

// Holds the chunks that were written since the last erasure.
class ChunkMachine final : public StateMachine {
 public:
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
  Instant now() const override { return {}; }
  StoreMillis store_now() const override { return 1; }
  WallMillis wall() const override { return 1; }
  void send_frame(MemberNumber, Bytes) override {}
  bool has_room(MemberNumber) override { return true; }
  void send_mail(MemberNumber, Bytes) override {}
  void submit(std::vector<storage::CommitUnit> units, bool) override { unanswered = units.size(); }
  void run_in_background(std::function<void()>, std::function<void()>) override {}
  void prepare_lane(std::shared_ptr<LoadedLane>) override {}
  void discard_lane(LaneId) override {}
  void report_commits(std::vector<LaneCommit>) override {}
  void use_leaders(const std::vector<MemberNumber>&, bool, std::function<void()>) override {}
  void use_directory(const cluster::Directory&) override {}
  void fail(const Error& error) override { FAIL(error.text); }

  std::size_t unanswered = 0;  // The units of the write in progress.
};

}  // namespace

TEST_CASE("A snapshot is not mistaken for another leader's with the same number", "[replication]") {
  WritingHost host;
  ReplicationSettings settings;
  settings.raft.self = 3;
  FrameOutbox outbox{host};
  StoredLogs logs;
  logs.groups.resize(cluster::group_count);
  ChunkMachine machine;
  Rng rng{1};
  const std::vector<StateMachine*> machines(cluster::group_count, &machine);
  ReplicaSet replicas{host, settings, outbox, logs, machines, rng};
  SnapshotReceiver receiver{host, replicas, outbox};
  const auto offer = [&](MemberNumber leader, raft::Term term, BytesView data) {
    const raft::Configuration voters{1, {1, 2, 3}, {}};
    receiver.on(leader, 0, {term, {term, 10}, voters, 7, 0, true, Bytes{data}}, {});
    replicas.flush();
  };
  const auto finish_write = [&] {
    replicas.on_outcomes(std::vector<storage::CommitOutcome>(std::exchange(host.unanswered, 0)));
    replicas.flush();
  };

  offer(1, 1, "first");
  finish_write();
  REQUIRE(machine.written == "first");  // And its write is in progress.
  offer(2, 2, "second");
  while (host.unanswered != 0) finish_write();
  CHECK(machine.loaded == std::vector<Bytes>{"second"});
  CHECK(replicas[0].applied == 10);
}

}  // namespace naru::broker::snapshot_receiver_test
