// test/sim/drill.hpp
//
// A drill is a cluster of many nodes that lives through minutes of faults, in virtual time and from
// one seed: how its members find and miss one another (member_story.hpp), then what their brokers
// make of clients, crashes and links that break (cluster_simulation.hpp). The cores are those of
// narud.
//
// Sans-IO; the same options give the same events. One thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "test/sim/simulation.hpp"

namespace naru::test {

struct DrillOptions {
  std::uint64_t seed = 1;
  std::size_t nodes = 10;
  std::uint32_t minutes = 10;
  bool is_replicated = false;  // REQUIRES: at least three nodes.
};

struct DrillResult {
  std::vector<std::string> failures;
  std::uint64_t hash = 0;  // Of all events.
  SimResult brokers;
};

DrillResult run_drill(const DrillOptions& options);

}  // namespace naru::test
