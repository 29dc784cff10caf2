// test/cluster/raft/raft_simulation_test.cpp
//
// Goal: a group is safe under any faults, and live once they stop. Method: RaftSimulation, for as
// many seeds as NARU_RAFT_SEEDS says.

#include "test/cluster/raft/raft_simulation.hpp"

#include <cstdlib>

#include <catch2/catch.hpp>

namespace naru::cluster::raft::raft_simulation_test {

using testing::Coverage;
using testing::RaftSimulation;

TEST_CASE("raft: a group survives random faults", "[raft]") {
  const char* const requested = std::getenv("NARU_RAFT_SEEDS");
  const std::uint64_t seeds = std::max<std::uint64_t>(
      150, requested == nullptr ? 0 : std::strtoull(requested, nullptr, 10));
  Coverage coverage;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    REQUIRE(RaftSimulation{seed, Fault::none, coverage}.run() == "");
  }
  CHECK(coverage.commits > 40 * seeds);
  CHECK(coverage.snapshots > seeds);
  CHECK(coverage.configurations > seeds);
  CHECK(coverage.transfers > seeds / 4);
  CHECK(coverage.erasures > seeds / 4);
  CHECK(coverage.restores > seeds / 4);
}

}  // namespace naru::cluster::raft::raft_simulation_test
