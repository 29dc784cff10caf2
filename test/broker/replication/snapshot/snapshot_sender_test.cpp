// test/broker/replication/snapshot/snapshot_sender_test.cpp
#include "broker/replication/snapshot/snapshot_sender.hpp"

#include <catch2/catch.hpp>

#include "test/broker/replication/replica_rig.hpp"

namespace naru::broker::snapshot_sender_test {

TEST_CASE("No snapshot is sent into a lost link", "[replication]") {
  replica_rig::Leader leader;
  SnapshotSender sender{leader.host, leader.settings, leader.replicas, leader.outbox};
  cluster::Directory directory;
  directory.roles.resize(3);
  const raft::AppendResponse is_empty{2, raft::AppendResponse::Result::incomplete, 0};
  leader.group().receive(2, is_empty, {});
  sender.lose(2);
  sender.tick(directory);
  CHECK(sender.is_idle());
  leader.group().receive(2, is_empty, Instant{Millis{1}});
  sender.tick(directory);
  CHECK_FALSE(sender.is_idle());
}

TEST_CASE("A new leader sends no snapshot to a follower that has not answered", "[replication]") {
  replica_rig::Leader leader{1'000};
  SnapshotSender sender{leader.host, leader.settings, leader.replicas, leader.outbox};
  cluster::Directory directory;
  directory.roles.resize(3);
  for (int i = 0; i < 3; ++i) leader.commit(10'000);
  REQUIRE(leader.group().followers().back().needs_snapshot());
  sender.tick(directory);
  CHECK(sender.is_idle());
}

}  // namespace naru::broker::snapshot_sender_test
