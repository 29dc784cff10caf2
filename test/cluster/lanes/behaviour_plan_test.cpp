// test/cluster/lanes/behaviour_plan_test.cpp
#include "cluster/lanes/behaviour_plan.hpp"

#include <catch2/catch.hpp>

#include "storage/base/rng.hpp"

namespace naru::cluster::behaviour_plan_test {

using enum Behaviour;
using Members = std::vector<MemberBehaviour>;

TEST_CASE("behaviour: a new cluster needs no record at the newest format") {
  const Members others{{2, newest_behaviour}};
  const BehaviourPlan plan = plan_behaviour({1, newest_behaviour}, others, {}, format_version_max);
  CHECK(plan.allows_format);
  CHECK_FALSE(plan.to_record);
  CHECK(plan_behaviour({1, newest_behaviour}, others, {}, 4).to_record == newest_behaviour);
}

TEST_CASE("behaviour: a new store among old ones does not decide") {
  const Members others{{2, release_0_3}};
  const BehaviourPlan plan = plan_behaviour({1, release_0_5}, others, {}, 5);
  CHECK(plan.to_record == release_0_3);
  CHECK_FALSE(plan.allows_format);
}

TEST_CASE("behaviour: the plan names the members that hold the option back") {
  const Members others{
      {2, release_0_4, release_0_5}, {3, release_0_4}, {4, release_0_4, release_0_4}, {5}};
  const BehaviourPlan plan = plan_behaviour({1, release_0_4, release_0_5}, others, release_0_4, 5);
  CHECK(plan.held_by == std::vector<std::uint16_t>{3, 4, 5});
  CHECK_FALSE(plan.to_record);
}

// Three nodes that are upgraded, stopped, restarted and configured in any order.
struct ModelCluster {
  FormatVersion format;
  std::optional<Behaviour> recorded{};
  Members nodes{{1}, {2}, {3}};

  Behaviour behaviour() const { return recorded.value_or(implied_behaviour(format)); }

  void run_keeper(std::size_t index, FormatVersion target) {
    Members others = nodes;
    others.erase(others.begin() + static_cast<std::ptrdiff_t>(index));
    const BehaviourPlan plan = plan_behaviour(nodes[index], others, recorded, target);
    if (plan.allows_format) format = target;
    if (plan.to_record) recorded = plan.to_record;
  }
};

TEST_CASE("behaviour: only an option of all members changes it, in any order of events") {
  std::size_t changes = 0, rises = 0;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    Rng rng{seed};
    ModelCluster cluster{static_cast<FormatVersion>(2 + seed % 3)};
    const auto chosen = static_cast<Behaviour>(rng.next() % 3);
    for (int step = 0; step < 60; ++step) {
      const std::size_t index = rng.next() % 3;
      MemberBehaviour& node = cluster.nodes[index];
      const Behaviour before = cluster.behaviour();
      const std::uint64_t action = rng.next() % 10;
      if (action == 0) {
        node.in_force.reset();
      } else if (action < 3) {
        node.option = action == 1 || seed % 2 == 0 ? std::optional{chosen} : std::nullopt;
      } else if (action < 6) {
        node.in_force = before;
      } else if (node.in_force) {
        cluster.run_keeper(index, std::max(cluster.format, FormatVersion(4 + action % 2)));
      }
      if (cluster.behaviour() == before) continue;
      ++changes;
      for (const MemberBehaviour& each : cluster.nodes)
        REQUIRE((each.in_force && each.option == cluster.behaviour()));
    }
    rises += cluster.format == 5 ? 1 : 0;
  }
  CHECK(changes > 30);
  CHECK(rises > 100);
}

}  // namespace naru::cluster::behaviour_plan_test
