// test/broker/replication/snapshot/snapshot_receiver_test.cpp
#include "broker/replication/snapshot/snapshot_receiver.hpp"

#include <catch2/catch.hpp>

#include "test/broker/replication/replica_rig.hpp"

namespace naru::broker::snapshot_receiver_test {

using replica_rig::ReplicaRig, replica_rig::three_voters;

TEST_CASE("A snapshot is not mistaken for another leader's with the same number", "[replication]") {
  ReplicaRig rig;
  const auto offer = [&](MemberNumber leader, raft::Term term, BytesView data) {
    rig.receiver.on(leader, 0, {term, {term, 10}, three_voters, 7, 0, true, Bytes{data}}, {});
    rig.replicas.flush();
    rig.replicas.write();
  };
  offer(1, 1, "first");
  rig.finish_write();
  REQUIRE(rig.machine.written == "first");  // And its write is in progress.
  offer(2, 2, "second");
  rig.finish_writes();
  CHECK(rig.machine.loaded == std::vector<Bytes>{"second"});
  CHECK(rig.replicas[0].applied() == 10);
}

TEST_CASE("A snapshot does not continue after its first chunks were erased", "[replication]") {
  ReplicaRig rig;
  rig.receiver.on(1, 0, {1, {1, 10}, three_voters, 7, 0, false, "first"}, {});
  rig.finish_writes();
  CHECK(rig.replicas[0].has_partial_copy);
  rig.replicas.erase(0);
  rig.receiver.on(1, 0, {1, {1, 10}, three_voters, 7, 1, true, "last"}, {});
  rig.finish_writes();
  CHECK(rig.machine.loaded.empty());
  CHECK_FALSE(rig.replicas[0].group.is_complete());
}

}  // namespace naru::broker::snapshot_receiver_test
