// test/broker/api/cluster/balance_plan_test.cpp
//
// Goal: a run ends behind every kind of load balancer, and disconnects few clients in vain.
// Method: nodes are counts, and a function chooses where each disconnected client reconnects.

#include "broker/api/cluster/balance_plan.hpp"

#include <algorithm>
#include <functional>
#include <optional>

#include <catch2/catch.hpp>

#include "broker/calls/balance_lease.hpp"
#include "broker/calls/disconnect_pace.hpp"

namespace naru::broker::balance_plan_test {
namespace {

using Verdict = BalancePlan::Verdict;
using Target = std::optional<std::size_t>;  // Empty: the client does not reconnect.

struct Fleet {
  explicit Fleet(const BalancePlan::Shares& connections) {
    for (const std::uint64_t each : connections) nodes.push_back({each, each, 0});
  }
  Verdict balance(const std::function<Target(std::size_t from)>& target_of) {
    BalancePlan plan{20};
    while (true) {
      const Verdict verdict = plan.begin_round(nodes);
      if (verdict != Verdict::disconnect) return verdict;
      while (!plan.is_round_over()) {
        const BalancePlan::Shares shares = plan.take(1);
        const auto from = static_cast<std::size_t>(std::ranges::find(shares, 1u) - shares.begin());
        REQUIRE(nodes.at(from).movable-- != 0);
        --nodes[from].connections;
        ++disconnected;
        plan.note_disconnected(1);
        if (const Target to = target_of(from)) {
          ++nodes[*to].connections;
          ++nodes[*to].returned;
        }
      }
    }
  }
  Verdict balance_by_least_connections() {
    return balance([this](std::size_t) {
      const auto emptiest = std::ranges::min_element(nodes, {}, &ClientCounts::connections);
      return static_cast<std::size_t>(emptiest - nodes.begin());
    });
  }

  BalancePlan::Nodes nodes;
  std::uint64_t disconnected = 0;
};

}  // namespace

TEST_CASE("Only the surplus is disconnected if clients go to the emptiest node", "[balance]") {
  Fleet fleet{{25, 25, 0}};
  CHECK(BalancePlan::surplus_of(fleet.nodes) == BalancePlan::Shares{8, 8, 0});
  CHECK(fleet.balance_by_least_connections() == Verdict::even);
  CHECK(fleet.disconnected == 16);
}

TEST_CASE("Nodes that differ by little are even", "[balance]") {
  Fleet fleet{GENERATE(BalancePlan::Shares{0, 0}, BalancePlan::Shares{1, 0, 1},
                       BalancePlan::Shares{1'020, 980, 1'000})};
  CHECK(fleet.balance_by_least_connections() == Verdict::even);
  CHECK(fleet.disconnected == 0);
}

TEST_CASE("Round robin evens out a large fleet", "[balance]") {
  Fleet fleet{{3'000, 3'000, 0}};
  std::size_t turn = 0;
  CHECK(fleet.balance([&](std::size_t) { return turn++ % 3; }) == Verdict::even);
}

TEST_CASE("One round without an effect does not end the run of a large fleet", "[balance]") {
  Fleet fleet{{9'000, 9'000, 0}};
  CHECK(fleet.balance([&](std::size_t from) { return fleet.disconnected <= 20 ? from : 2; }) ==
        Verdict::even);
}

TEST_CASE("A hopeless run ends after one small round", "[balance]") {
  Fleet fleet{{3'000, 3'000, 0}};
  SECTION("with fixed addresses") {
    CHECK(fleet.balance([](std::size_t from) { return from; }) == Verdict::came_back);
  }
  SECTION("with clients that do not reconnect") {
    CHECK(fleet.balance([](std::size_t) { return Target{}; }) == Verdict::not_returned);
  }
  CHECK(fleet.disconnected == 20);
}

TEST_CASE("Clients that must stay end a run", "[balance]") {
  Fleet fleet{{30, 0}};
  fleet.nodes[0].movable = 4;
  CHECK(fleet.balance_by_least_connections() == Verdict::nothing_to_move);
  CHECK(fleet.disconnected == 4);
}

TEST_CASE("A pace has no burst, at its start or after a stall", "[balance]") {
  DisconnectPace pace{5, Instant{}};
  CHECK(pace.take_due(Instant{}) == 1);
  std::size_t due = 0;
  for (int tick = 1; tick <= 100; ++tick) due += pace.take_due(Instant{Millis{100 * tick}});
  CHECK(due == 50);
  CHECK(pace.take_due(Instant{Seconds{60}}) == 5);
}

TEST_CASE("One run at a time holds a node's lease", "[balance]") {
  BalanceLease lease;
  REQUIRE(lease.acquire(7, 1, 1'000));
  REQUIRE(lease.acquire(7, 1, 2'000));
  CHECK(lease.began_at == 1'000);
  lease.release(8);
  CHECK_FALSE(lease.acquire(8, 2, 1'000 + BalanceLease::lifetime));
  CHECK(lease.acquire(8, 2, 2'000 + BalanceLease::lifetime));
  lease.release(8);
  CHECK(lease.acquire(9, 3, 2'000 + BalanceLease::lifetime));
}

}  // namespace naru::broker::balance_plan_test
