// test/sim/replica_traps_test.cpp
//
// Faults that have broken other Raft systems, on three simulated nodes under load.
// cluster/README.md lists them beside those of the Raft core.

#include <catch2/catch.hpp>

#include "test/sim/scripted_replicas.hpp"

namespace naru::test::replica_traps_test {
namespace {

constexpr std::size_t some_clients = 24;
const std::vector<std::string> no_failures;

}  // namespace

TEST_CASE("A node with a stalled disk loses its lanes, although it answers", "[simulation]") {
  ScriptedReplicas cluster{some_clients};
  REQUIRE(cluster.led_by(1, 2) != 0);
  cluster.stall_disk(1, Seconds{10});
  // One timeout each to step down, to campaign, and to repeat a split vote: the stalled node grants
  // both pre-votes, and cannot store a vote.
  cluster.pass(Millis{6'000});
  for (int i = 0; i < 6; ++i) {  // No lane is handed back while the stall lasts.
    CHECK(cluster.led_by(2, 2) + cluster.led_by(3, 2) == cluster::lane_count);
    cluster.pass(Millis{500});
  }
  CHECK(cluster.finish() == no_failures);
}

TEST_CASE("Idle lanes replace a leader that falls silent", "[simulation]") {
  ScriptedReplicas cluster{0};
  REQUIRE(cluster.led_by(1, 2) != 0);
  cluster.isolate(1, Seconds{6});
  cluster.pass(Seconds{5});
  CHECK(cluster.led_by(2, 2) + cluster.led_by(3, 2) == cluster::lane_count);
  CHECK(cluster.finish() == no_failures);
}

TEST_CASE("Idle lanes send no heartbeats, and still refill a replica", "[simulation]") {
  ScriptedReplicas cluster{0};
  const auto frames_sent = [&] {
    std::size_t frames = 0;
    for (const int node : {1, 2, 3})
      frames += cluster.node(static_cast<broker::MemberNumber>(node))->replication()->frames_sent();
    return frames;
  };
  cluster.pass(Seconds{6});
  const std::size_t before = frames_sent();
  cluster.pass(Seconds{3});
  CHECK(frames_sent() == before);

  broker::Replication& core = cluster.node(2)->replication()->core();
  const auto groups = core.status().groups;
  const auto lane = std::ranges::find(groups, 1, &broker::LaneStatus::leader) - groups.begin();
  const std::uint64_t refills = core.status().counts.refills;
  core.set_damaged(static_cast<broker::LaneId>(lane), true);
  cluster.pass(Seconds{3});
  CHECK(core.status().counts.refills == refills + 1);
  CHECK(cluster.finish() == no_failures);
}

TEST_CASE("A publish with an unknown outcome is stored once", "[simulation]") {
  const auto failures = [](broker::PlantedFault planted) {
    ScriptedReplicas cluster{some_clients, planted};
    // The followers store node 1's entries, and node 1 cannot commit them without its own disk.
    cluster.stall_disk(1, Seconds{5});
    cluster.pass(Seconds{6});
    return cluster.finish();
  };
  CHECK(failures(broker::PlantedFault::none) == no_failures);
  CHECK(failures(broker::PlantedFault::resend_unmarked) != no_failures);
}

TEST_CASE("A restored replica and one that lags elect no leader", "[simulation]") {
  ScriptedReplicas cluster{some_clients};
  cluster.back_up_or_restore(1);
  cluster.isolate(2, Seconds{6});
  cluster.pass(Seconds{6});
  cluster.kill(3, Seconds{7});
  cluster.back_up_or_restore(1);
  cluster.pass(Seconds{6});
  CHECK(cluster.led_by(0, 1) == cluster::lane_count);
  CHECK(cluster.led_by(0, 2) == cluster::lane_count);
  CHECK(cluster.finish() == no_failures);
}

TEST_CASE("A node that is cut off erases no replica", "[simulation]") {
  ScriptedReplicas cluster{0};
  cluster.isolate(1, Seconds{30});
  cluster.pass(Seconds{29});
  CHECK(cluster.replicas_on(1) == cluster::lane_count);
  CHECK(cluster.finish() == no_failures);
}

}  // namespace naru::test::replica_traps_test
