// test/broker/replication/log/replica_writer_test.cpp
//
// The logs, and each write of them, stay bounded while a follower or the disk lags.
#include "broker/replication/log/replica_writer.hpp"

#include <catch2/catch.hpp>

#include "test/broker/replication/replica_rig.hpp"

namespace naru::broker::replica_writer_test {
namespace {

using replica_rig::Leader, replica_rig::ReplicaRig;

constexpr std::size_t mebibyte = std::size_t{1} << 20;

}  // namespace

TEST_CASE("A follower with a stalled disk stops accepting entries", "[replication]") {
  ReplicaRig rig;
  const raft::Entry entry{1, 0, std::make_shared<const Bytes>(mebibyte, 'x'), {}};
  const raft::Append append{1, {1, 1}, 1, 2, 0, {entry}};
  rig.replicas.touch(1).group.receive(1, append, {});
  rig.replicas.flush();
  rig.replicas.write();
  std::size_t admitted = 0;
  while (admitted < 100 && rig.replicas.admit(append)) ++admitted;
  CHECK(admitted == rig.settings.unsaved_bytes / mebibyte);
  rig.finish_writes();
  CHECK(rig.replicas.admit(append));
}

TEST_CASE("A refill keeps the log beyond the budget, up to a limit", "[replication]") {
  Leader leader{mebibyte};
  leader.commit(1);
  leader.group().begin_snapshot(2, leader.group().commit());
  for (int i = 0; i < 60; ++i) leader.commit(mebibyte);
  CHECK(leader.group().log().bytes() > 60 * mebibyte);
  for (int i = 0; i < 10; ++i) leader.commit(mebibyte);
  CHECK(leader.group().log().bytes() < mebibyte);
}

TEST_CASE("No log is kept for a follower that needs a snapshot anyway", "[replication]") {
  Leader leader{mebibyte};
  for (int i = 0; i < 15; ++i) leader.commit(100'000);
  CHECK(leader.group().log().bytes() == 0);
  CHECK(leader.host.largest_block < mebibyte / 4);
}

TEST_CASE("deferred entries stay in the log until their rows are written", "[replication]") {
  replica_rig::Leader rig;
  rig.commit(1);
  const raft::Index written = rig.replicas[1].applied();
  const auto commit = [&](std::size_t bytes) {
    const raft::Index index = rig.group().propose(std::make_shared<const Bytes>(bytes, 'd'), 0);
    for (const raft::Node follower : {raft::Node{1}, raft::Node{2}})
      rig.group().receive(follower,
                          raft::AppendResponse{2, raft::AppendResponse::Result::synced, index}, {});
    rig.finish_writes();
  };
  commit(100);
  rig.replicas.tick();
  rig.finish_writes();
  CHECK(rig.group().log().synced() == written + 1);
  CHECK(rig.group().log().base().index == written);
  CHECK(rig.replicas[1].applied() == written);
  CHECK_FALSE(rig.replicas.is_idle());

  SECTION("until an entry cannot wait") { rig.commit(1); }
  SECTION("until they are too large") { commit(100'000); }
  SECTION("until the node is quiet") { rig.replicas.tick(); }
  SECTION("for ten ticks at most") {
    for (int tick = 0; tick < 10; ++tick) {
      commit(100);
      rig.replicas.tick();
    }
  }
  rig.finish_writes();
  CHECK(rig.replicas[1].applied() > written);
}

}  // namespace naru::broker::replica_writer_test
