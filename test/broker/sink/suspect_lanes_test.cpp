// test/broker/sink/suspect_lanes_test.cpp
//
// A lane whose records are slow, bad or stuck does not hold back the other lanes of a sink.

#include "broker/sink/suspect_lanes.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

#include "test/broker/sink/sink_stage.hpp"

namespace naru::broker::suspect_lanes_test {
namespace {

constexpr LaneId odd_lane = 3, good_lane = 7;

void perform_all(SinkStage& stage) {
  while (auto action = stage.core->next(stage.now)) {
    std::visit([&](const auto& each) { stage.perform(each); }, *action);
  }
}

// The target answers every 10 ms. A batch with a record of the odd lane is rejected as a whole.
void run_round_trip(SinkStage& stage) {
  perform_all(stage);
  stage.now = stage.now + Millis{10};
  const bool is_spoiled =
      !stage.batches.single && std::ranges::count(stage.under_way, odd_lane, &SinkPlace::lane) != 0;
  for (const SinkPlace& place : std::exchange(stage.under_way, {})) {
    if (is_spoiled || place.lane == odd_lane) {
      stage.core->on_refused(place, Refusal::together, "too large", stage.now);
    } else {
      stage.received.push_back(place);
      stage.core->on_delivered(place, stage.now);
    }
  }
}

}  // namespace

TEST_CASE("A lane without responses leaves capacity to the others", "[sink]") {
  SinkStage stage{GENERATE(SinkSettings{.records_max = 100}, SinkSettings{.bytes_max = 10'000})};
  stage.append(odd_lane, 1000);
  stage.append(good_lane, 1000);
  for (int round = 0; round < 200; ++round) {
    perform_all(stage);
    stage.now = stage.now + Millis{100};
    for (const SinkPlace& place : std::exchange(stage.under_way, {})) {
      if (place.lane == good_lane) stage.core->on_delivered(place, stage.now);
    }
  }
  CHECK(stage.committed == std::map<LaneId, std::uint64_t>{{good_lane, 1001}});
}

TEST_CASE("The other lanes keep their pace and their batches beside a flood of bad records",
          "[sink]") {
  SinkStage stage{{.is_atomic = GENERATE(false, true)}};
  constexpr std::uint64_t rounds = 6000, per_round = 5;
  for (std::uint64_t round = 1; round <= rounds; ++round) {
    stage.append(odd_lane, per_round);
    stage.append(good_lane, per_round);
    run_round_trip(stage);
    REQUIRE(round * per_round - stage.received.size() < 400 * per_round);
  }
  CHECK(stage.batches.halvings == 0);
  CHECK(stage.core->counters().targets < 40);
  CHECK(stage.buried.size() > 1000);
  // Only newer records show that the target works.
  std::uint64_t later = 0;
  for (; later < 200'000 && stage.buried.size() < rounds * per_round; ++later) {
    stage.append(good_lane, 1);
    run_round_trip(stage);
  }
  stage.run();
  CHECK(stage.buried.size() == rounds * per_round);
  CHECK(stage.received.size() == rounds * per_round + later);
  CHECK(std::ranges::is_sorted(stage.received, {}, &SinkPlace::offset));
  CHECK_FALSE(stage.batches.single);
}

TEST_CASE("A missing topic stops only its lane, and the sink stays stalled", "[sink]") {
  SinkStage stage;
  stage.refusal = Refusal::homeless;
  stage.refused.alone = [](SinkPlace place) { return place == SinkPlace{odd_lane, 2}; };
  stage.append(odd_lane, 5);
  for (int second = 0; second < 60; ++second) {
    stage.append(good_lane, 10);
    stage.run(Seconds{1});
    REQUIRE(stage.core->state() == SinkCore::State::stalled);
    REQUIRE(stage.core->last_error() == "bad row");
  }
  stage.run();
  CHECK(stage.committed == std::map<LaneId, std::uint64_t>{{odd_lane, 2}, {good_lane, 601}});
  stage.refused.alone = nullptr;
  stage.run();
  CHECK(stage.received.size() == 605);
  CHECK(stage.core->state() == SinkCore::State::delivering);
}

TEST_CASE("A stuck lane starves no repaired lane, and the others still fill their batches",
          "[sink]") {
  SinkStage stage{{.buries_unfit = false}};
  stage.refusal = Refusal::unfit;
  stage.refused.alone = [](SinkPlace) { return true; };
  stage.append(odd_lane, 5);
  stage.append(good_lane, 5);
  stage.run();
  const LaneId repaired = GENERATE(odd_lane, good_lane);
  stage.refused.alone = [&](SinkPlace place) { return place.lane != repaired; };
  stage.run();
  CHECK(stage.committed == std::map<LaneId, std::uint64_t>{{repaired, 6}});

  stage.append(repaired, 5);
  for (int step = 0; stage.batches.single || stage.under_way.empty(); ++step) {
    REQUIRE(step < 10'000);
    if (!stage.step()) stage.now = stage.now + Millis{10};
  }
  CHECK_FALSE(stage.core->wants_flush());
}

}  // namespace naru::broker::suspect_lanes_test
