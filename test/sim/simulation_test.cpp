// test/sim/simulation_test.cpp
//
// The checkers excuse what a full disk causes, so the history must show how long its effect lasts.

#include "test/sim/simulation.hpp"

#include <catch2/catch.hpp>

#include "broker/mqtt/types.hpp"
#include "test/support/claims.hpp"

namespace naru::test::simulation_test {
namespace {

TEST_CASE("a publish is refused only while the history shows a full disk", "[sim]") {
  std::size_t refusals = 0;
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    Simulation simulation{{.seed = seed, .steps = 1'500, .clients = 6}};
    simulation.run();
    const Timeline run{simulation.history()};
    const std::vector<Record>& records = run.history.records();
    for (std::size_t index = 0; index < records.size(); ++index) {
      const Record& answer = records[index];
      const bool answers_publish = answer.event == Event::puback || answer.event == Event::pubrec;
      if (!answers_publish || mqtt::ReasonCode{answer.reason} != mqtt::ReasonCode::quota_exceeded)
        continue;
      ++refusals;
      INFO("seed " << seed << ": " << run.history.line(index));
      REQUIRE(disk_full_between(run, run.find(answer.message)->sent, index));
    }
  }
  CHECK(refusals > 0);
}

}  // namespace
}  // namespace naru::test::simulation_test
