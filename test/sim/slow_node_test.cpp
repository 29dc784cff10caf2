// test/sim/slow_node_test.cpp
//
// Slow disks and slow links on three simulated nodes under load.

#include <catch2/catch.hpp>

#include "test/sim/scripted_replicas.hpp"

namespace naru::test::slow_node_test {
namespace {

constexpr std::size_t some_clients = 8;
const std::vector<std::string> no_failures;
using Members = std::vector<broker::MemberNumber>;

std::uint64_t leader_changes(ScriptedReplicas& cluster) {
  return cluster.status_on(2).counts.leader_changes;
}

// Returns how long node 1 has to wait for a lane.
Duration time_until_return(ScriptedReplicas& cluster) {
  const Instant begin = cluster.now();
  while (cluster.led_by(1, 2) == 0 && cluster.now() < begin + Seconds{60})
    cluster.pass(Millis{100});
  return cluster.now() - begin;
}

}  // namespace

TEST_CASE("Lanes stay away from a slow disk, and return once it is fast", "[simulation]") {
  const Millis sync{GENERATE(800, 2'000)};
  ScriptedReplicas cluster{some_clients};
  REQUIRE(cluster.led_by(1, 2) != 0);
  cluster.slow_down_disk(1, sync, Seconds{20});
  cluster.pass(Seconds{7});
  const std::uint64_t changes = leader_changes(cluster);
  for (int second = 0; second < 12; ++second) {
    CHECK(cluster.led_by(2, 2) + cluster.led_by(3, 2) == cluster::lane_count);
    CHECK(cluster.status_on(2).slow_disks == Members{1});
    cluster.pass(Seconds{1});
  }
  CHECK(leader_changes(cluster) == changes);
  CHECK(time_until_return(cluster) < Seconds{10});
  CHECK(cluster.status_on(2).slow_disks.empty());
  CHECK(cluster.finish() == no_failures);
}

TEST_CASE("A disk that is slow again waits longer for its lanes", "[simulation]") {
  ScriptedReplicas cluster{some_clients};
  std::vector<Duration> waits;
  for (int round = 0; round < 3; ++round) {
    cluster.slow_down_disk(1, Seconds{2}, Seconds{4});
    cluster.pass(Seconds{4});
    REQUIRE(cluster.led_by(1, 2) == 0);
    waits.push_back(time_until_return(cluster));
    cluster.pass(Seconds{2});
  }
  CHECK(waits[2] > waits[0] + Seconds{3});
  CHECK(waits[2] < Seconds{20});
  CHECK(cluster.finish() == no_failures);
}

TEST_CASE("An idle node finds out that its disk is fast again", "[simulation]") {
  ScriptedReplicas cluster{some_clients};
  cluster.slow_down_disk(1, Seconds{2}, Seconds{4});
  cluster.pass(Seconds{4});
  REQUIRE(cluster.status_on(2).slow_disks == Members{1});
  REQUIRE(cluster.finish() == no_failures);
  cluster.pass(Seconds{10});
  CHECK(cluster.status_on(2).slow_disks.empty());
  CHECK(cluster.led_by(1, 2) != 0);
}

TEST_CASE("No lane moves if all disks are slow", "[simulation]") {
  const Millis sync{GENERATE(800, 2'000)};
  ScriptedReplicas cluster{some_clients};
  cluster.pass(Seconds{3});
  const std::uint64_t changes = leader_changes(cluster);
  for (const broker::MemberNumber node : Members{1, 2, 3})
    cluster.slow_down_disk(node, sync, Seconds{15});
  for (int second = 0; second < 20; ++second) {
    cluster.pass(Seconds{1});
    CHECK(cluster.led_by(0, 2) == 0);
  }
  CHECK(leader_changes(cluster) == changes);
  CHECK(cluster.finish() == no_failures);
}

TEST_CASE("A slow link moves no lane, and is not taken for a slow disk", "[simulation]") {
  ScriptedReplicas cluster{some_clients};
  cluster.pass(Seconds{3});
  const std::uint64_t changes = leader_changes(cluster);
  for (const broker::MemberNumber other : Members{2, 3}) {
    cluster.slow_down_link(1, other, Seconds{10});
    cluster.slow_down_link(other, 1, Seconds{10});
  }
  cluster.pass(Seconds{10});
  CHECK(cluster.status_on(2).slow_disks.empty());
  CHECK(leader_changes(cluster) == changes);
  CHECK(cluster.finish() == no_failures);
}

}  // namespace naru::test::slow_node_test
