// test/sim/replica_traps_test.cpp
//
// Faults that have broken other Raft systems, on three simulated nodes under load.
// cluster/README.md lists them beside those of the Raft core.

#include <algorithm>

#include <catch2/catch.hpp>

#include "test/sim/cluster_simulation.hpp"

namespace naru::test::replica_traps_test {
namespace {

// A ClusterSimulation whose only faults are those of the test.
class ScriptedReplicas {
 public:
  using MemberNumber = broker::MemberNumber;

  explicit ScriptedReplicas(std::size_t clients, broker::PlantedFault planted = {})
      : run_({.seed = 2,
              .clients = clients,
              .nodes = 3,
              .is_replicated = true,
              .is_scripted = true,
              .planted = planted}) {
    pass(Seconds{4});
    REQUIRE(run_.missing_replicas().empty());
  }

  void pass(Duration time) {
    for (const Instant end = run_.now() + time; run_.now() < end;) run_.step();
  }
  void stall_disk(MemberNumber node, Duration time) {
    member(node).disk_stalled_until = run_.now() + time;
  }
  void stall_link(MemberNumber from, MemberNumber to, Duration time) {
    run_.network().stall(from, to, run_.now() + time);
  }
  void isolate(MemberNumber node, Duration time) {
    for (MemberNumber other = 1; other <= 3; ++other) {
      if (other == node) continue;
      stall_link(node, other, time);
      stall_link(other, node, time);
    }
  }
  void kill(MemberNumber node, Duration time) {
    run_.crash(member(node));
    member(node).down_until = run_.now() + time;
  }
  // The first call takes a backup, and the second restores it.
  void back_up_or_restore(MemberNumber node) {
    run_.back_up_or_restore(member(node));
    member(node).down_until = run_.now();
  }

  // Returns how many lanes `leader` leads in the view of `node`. Leader 0 means none.
  std::ptrdiff_t led_by(MemberNumber leader, MemberNumber node) {
    return std::ranges::count(member(node).node->shard(0).settings().cluster.homes, leader);
  }
  std::size_t replicas_on(MemberNumber node) {
    std::size_t count = 0;
    for (broker::LaneId lane = 0; lane < cluster::lane_count; ++lane) {
      if (member(node).node->replication()->core().replica_of(lane) != nullptr) ++count;
    }
    return count;
  }
  // Ends all faults, and returns what the checkers have found.
  std::vector<std::string> finish() { return run_.finish().failures; }

 private:
  ClusterSimulation::Member& member(MemberNumber node) { return run_.member_at(node); }

  ClusterSimulation run_;
};

constexpr std::size_t some_clients = 24;
const std::vector<std::string> no_failures;

}  // namespace

TEST_CASE("A node with a stalled disk loses its lanes, although it answers", "[simulation]") {
  ScriptedReplicas cluster{some_clients};
  REQUIRE(cluster.led_by(1, 2) != 0);
  cluster.stall_disk(1, Seconds{8});
  cluster.pass(Seconds{7});
  CHECK(cluster.led_by(2, 2) + cluster.led_by(3, 2) == cluster::lane_count);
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
