// test/broker/sink/sink_core_test.cpp
//
// Goal: whatever fails, and whenever, the target gets every record of the stream, each key's in
// order, and what comes twice was under way. Method: stream and target are played (sink_stage.hpp);
// one dialogue is run again with each fault at each of its steps.

#include "broker/sink/sink_core.hpp"

#include <catch2/catch.hpp>

#include "broker/sink/sink_facts.hpp"
#include "test/broker/sink/sink_stage.hpp"

namespace naru::broker::sink_core_test {

namespace {

using State = SinkCore::State;

// The first time each record of the lane came, in the order in which they did.
std::vector<std::uint64_t> first_times(const SinkStage& stage, LaneId lane) {
  std::vector<std::uint64_t> offsets;
  std::set<std::uint64_t> seen;
  for (const SinkPlace& each : stage.received) {
    if (each.lane == lane && seen.insert(each.offset).second) offsets.push_back(each.offset);
  }
  return offsets;
}

std::vector<std::uint64_t> all_up_to(std::uint64_t last) {
  std::vector<std::uint64_t> offsets;
  for (std::uint64_t offset = 1; offset <= last; ++offset) offsets.push_back(offset);
  return offsets;
}

SinkSettings small() {
  SinkSettings settings;
  settings.records_max = 4;
  return settings;
}

enum class Fault { target_fails, process_ends, commit_fails, paused, lane_leaves };

void inject(SinkStage& stage, Fault fault) {
  switch (fault) {
    case Fault::target_fails:
      stage.core->on_failed("gone", stage.now);
      stage.under_way.clear();
      break;
    case Fault::process_ends: stage.start(); break;
    case Fault::commit_fails:
      stage.commits_fail = true;
      stage.run(Seconds{3});
      stage.commits_fail = false;
      break;
    case Fault::paused:
      stage.core->set_paused(true, stage.now);
      stage.run(Seconds{1});
      CHECK(stage.core->state() == State::paused);
      stage.core->set_paused(false, stage.now);
      break;
    case Fault::lane_leaves: {
      const SinkLane lane = stage.lanes.at(3);
      stage.lanes.erase(3);
      stage.core->on_news();
      stage.run(Seconds{1});
      stage.lanes.emplace(3, lane);
      stage.core->on_news();
      break;
    }
  }
}

}  // namespace

TEST_CASE("A sink delivers everything in order, whichever fault comes at whichever step",
          "[sink]") {
  const auto fault = GENERATE(Fault::target_fails, Fault::process_ends, Fault::commit_fails,
                              Fault::paused, Fault::lane_leaves);
  CAPTURE(int(fault));
  for (int at = 0; at < 90; ++at) {
    CAPTURE(at);
    SinkStage stage{small()};
    stage.append(3, 9);
    stage.append(200, 9);
    for (int step = 0; step < at; ++step) {
      if (!stage.step()) stage.now = stage.now + Millis{10};
    }
    inject(stage, fault);
    stage.run();
    CHECK(first_times(stage, 3) == all_up_to(9));
    CHECK(first_times(stage, 200) == all_up_to(9));
    CHECK(stage.received.size() <= 18 + small().records_max);
    CHECK(stage.committed == std::map<LaneId, std::uint64_t>{{3, 10}, {200, 10}});
    CHECK(stage.core->lag().records == 0);
    CHECK(stage.core->counters().lost == 0);
    CHECK(stage.most_under_way <= small().records_max);
  }
}

TEST_CASE("A sink commits nothing that the target has not taken", "[sink]") {
  SinkStage stage{small()};
  stage.append(3, 4);
  while (stage.under_way.size() < 4) REQUIRE(stage.step());
  const auto arrive = [&](std::uint64_t offset) {
    stage.core->on_delivered({3, offset}, stage.now);
    stage.now = stage.now + Seconds{1};
    while (auto action = stage.core->next(stage.now)) {
      std::visit([&](const auto& each) { stage.perform(each); }, *action);
    }
  };
  arrive(2);
  arrive(3);
  CHECK(stage.committed.empty());
  arrive(1);
  CHECK(stage.committed[3] == 4);
}

TEST_CASE("Of a batch that is refused only what is unfit becomes a dead letter", "[sink]") {
  SinkStage stage;
  stage.append(3, 30);
  stage.append(7, 12);
  stage.refused.offsets = {12, 20};
  stage.run();
  CHECK_THAT(stage.buried,
             Catch::Matchers::UnorderedEquals(std::vector<SinkPlace>{{3, 12}, {3, 20}, {7, 12}}));
  CHECK(stage.core->counters().buried == 3);
  std::vector<std::uint64_t> fit = all_up_to(30);
  std::erase(fit, 12);
  std::erase(fit, 20);
  CHECK(first_times(stage, 3) == fit);
  CHECK(stage.core->state() == State::delivering);
  CHECK_FALSE(stage.batches.single);
  CHECK(stage.batches.halvings == 0);  // The size of the batch was not the cause.
}

TEST_CASE("Records that are too large only together go in smaller batches from then on", "[sink]") {
  SinkSettings settings;
  settings.records_max = 100;
  SinkStage stage{settings};
  stage.batch_max = 40;
  stage.append(3, 1000);
  stage.append(7, 1000);
  stage.run();
  CHECK(stage.buried.empty());
  CHECK(first_times(stage, 3) == all_up_to(1000));
  CHECK(first_times(stage, 7) == all_up_to(1000));
  CHECK(stage.batches.halvings == 2);
  CHECK(stage.core->counters().targets == 5);  // Two of them for single records.
}

TEST_CASE("Single records of several lanes are under way at the same time", "[sink]") {
  SinkStage stage;
  for (LaneId lane = 1; lane <= 20; ++lane) stage.append(lane, 10);
  stage.refused.offsets = {5};
  while (!stage.batches.single) REQUIRE(stage.step());
  stage.most_under_way = 0;
  stage.run();
  CHECK(stage.buried.size() == 20);
  CHECK(stage.most_under_way >= 10);
}

TEST_CASE("A record that the sink has to wait for holds up the rest and repeats nothing",
          "[sink]") {
  SinkSettings settings;
  settings.buries_unfit = false;
  SinkStage stage{settings};
  stage.refusal = GENERATE(Refusal::unfit, Refusal::homeless, Refusal::together);
  stage.append(3, 30);
  stage.refused.offsets = {12};
  stage.run(Seconds{1});
  for (int second = 0; second < 300; ++second) {
    CHECK(stage.core->state() == State::stalled);
    stage.run(Seconds{1});
  }
  CHECK(stage.core->counters().targets < 60);  // It tries less and less often.
  CHECK(stage.core->last_error() == "too large");
  CHECK(first_times(stage, 3) == all_up_to(11));
  CHECK(stage.received.size() == 11);
  CHECK(stage.committed[3] == 12);
  stage.refused.offsets.clear();
  stage.run();
  CHECK(first_times(stage, 3) == all_up_to(30));
  CHECK(stage.received.size() == 30);
  CHECK(stage.core->state() == State::delivering);
}

TEST_CASE("A target that does not answer makes the sink stall, and costs no more memory",
          "[sink]") {
  SinkStage stage{small()};
  stage.append(3, 100);
  const auto wait = [&](Duration time) {
    for (const Instant end = stage.now + time; stage.now < end;
         stage.now = stage.now + Millis{50}) {
      while (auto action = stage.core->next(stage.now)) {
        std::visit([&](const auto& each) { stage.perform(each); }, *action);
      }
    }
  };
  wait(Seconds{4});
  CHECK(stage.core->state() == State::delivering);
  wait(Seconds{4});
  CHECK(stage.core->state() == State::stalled);
  CHECK(stage.under_way.size() == 4);
  CHECK(stage.core->lag().records == 100);
  stage.arrive();
  CHECK(stage.core->state() == State::delivering);
  wait(Seconds{200});
  CHECK(stage.core->counters().targets == 1);
  wait(Seconds{200});  // Then it is given up, and made anew.
  CHECK(stage.core->counters().targets == 2);
}

TEST_CASE("What the target has already is not sent again, committed or not", "[sink]") {
  SinkStage stage;
  stage.append(3, 10);
  stage.held = {{3, 8}, {200, 4}};
  stage.run();
  stage.append(200, 5);  // A lane that comes to this node later.
  stage.run();
  CHECK(stage.received == std::vector<SinkPlace>{{3, 8}, {3, 9}, {3, 10}, {200, 4}, {200, 5}});
  CHECK(stage.committed == std::map<LaneId, std::uint64_t>{{3, 11}, {200, 6}});
}

TEST_CASE("A target that is away for an hour is reached when it is back", "[sink]") {
  SinkStage stage;
  stage.append(3, 10);
  stage.dialing = Seconds{100'000};
  stage.run(Seconds{3600});
  CHECK(stage.core->state() == State::stalled);
  CHECK(stage.core->last_error() == "the target has not responded for 5 minutes");
  CHECK(stage.received.empty());
  stage.dialing = Seconds{2};
  stage.ready_at = stage.now + stage.dialing;
  stage.run(Seconds{20});
  CHECK(stage.received.size() == 10);
  CHECK(stage.core->state() == State::delivering);
}

TEST_CASE("An idle sink says when its target is away, and when it is back", "[sink]") {
  SinkStage stage{small()};
  stage.append(3, 5);
  stage.run();
  const std::uint64_t targets = stage.core->counters().targets;
  stage.ready_at = stage.now + Seconds{8};
  stage.core->on_away(stage.now);
  stage.core->on_trouble("all brokers are down");
  CHECK(stage.core->state() == State::connecting);
  stage.run(Seconds{6});
  CHECK(stage.core->state() == State::stalled);
  CHECK(stage.core->last_error() == "all brokers are down");
  const bool is_busy = GENERATE(false, true);
  if (is_busy) stage.append(3, 5);
  stage.run(Seconds{4});
  CHECK(stage.core->state() == State::delivering);
  CHECK(stage.core->last_error().empty());
  CHECK(stage.received.size() == (is_busy ? 10 : 5));
  CHECK(stage.core->counters().targets == targets);
}

TEST_CASE("Retention may end in the middle of what is read", "[sink]") {
  for (int at = 1; at < 40; ++at) {  // Once the sink has seen what there is.
    CAPTURE(at);
    SinkStage stage{small()};
    stage.append(3, 20);
    for (int step = 0; step < at; ++step) {
      if (!stage.step()) stage.now = stage.now + Millis{10};
    }
    stage.lanes.at(3).first = 12;
    stage.run();
    CHECK(stage.received.size() + stage.core->counters().lost == 20);
    CHECK(stage.received.back() == SinkPlace{3, 20});
    CHECK(stage.committed[3] == 21);
  }
}

TEST_CASE("What retention took from a sink is counted", "[sink]") {
  SinkStage stage{small()};
  stage.append(3, 10);
  stage.run();
  stage.core->set_paused(true, stage.now);
  stage.append(3, 20);
  stage.lanes.at(3).first = GENERATE(16u, 31u);
  stage.run();
  const std::uint64_t lost = stage.lanes.at(3).first - 11;
  CHECK(stage.core->lost_in_state() == lost);
  SinkFacts facts;
  facts.state = stage.core->state();
  CHECK(problem_of(facts).empty());
  facts.lost_in_state = lost;
  CHECK_THAT(problem_of(facts),
             Catch::Contains("paused") && Catch::Contains("expired before delivery"));
  stage.core->set_paused(false, stage.now);
  stage.run();
  CHECK(stage.core->lost_in_state() == 0);
  CHECK(stage.core->counters().lost == lost);
  CHECK(stage.received.size() == 30 - lost);
  CHECK(stage.committed[3] == 31);
}

TEST_CASE("A loss behind records in flight is counted at once, and not again", "[sink]") {
  SinkStage stage{{.records_max = 4, .keeps_requests = true}};
  stage.append(3, 20);
  while (stage.under_way.empty()) REQUIRE(stage.step());
  const std::deque<SinkPlace> held = std::exchange(stage.under_way, {});
  stage.lanes.at(3).first = 15;
  stage.core->on_news();
  stage.run(Seconds{10});
  CHECK(stage.core->counters().lost == 10);
  const bool restarts = GENERATE(false, true);
  if (restarts) {
    stage.start();
  } else {
    stage.under_way = held;
  }
  stage.run();
  CHECK(stage.core->counters().lost == (restarts ? 4 : 10));
  CHECK(stage.received.size() == (restarts ? 6 : 10));
  CHECK(stage.committed[3] == 21);
}

TEST_CASE("What retention took before the sink's first look at a new key's lane is counted",
          "[sink]") {
  const bool knew_it = GENERATE(true, false);  // Else the stream may be older than the sink.
  SinkStage stage{small()};
  if (knew_it) stage.lanes.try_emplace(3, SinkLane{3});
  stage.run();
  stage.append(3, 20);
  stage.lanes.at(3).first = 12;
  stage.run();
  CHECK(stage.core->counters().lost == (knew_it ? 11u : 0u));
  CHECK(stage.received.size() == 9);
}

TEST_CASE("An atomic sink repeats nothing when a lane returns without its last offset", "[sink]") {
  SinkSettings settings = small();
  settings.is_atomic = true;
  SinkStage stage{settings};
  stage.append(3, 20);
  stage.run();
  const SinkLane lane = stage.lanes.extract(3).mapped();
  stage.core->on_news();
  stage.run();
  stage.committed[3] = 11;
  stage.lanes[3] = lane;
  stage.core->on_news();
  stage.run();
  CHECK(stage.received.size() == 20);
  CHECK(stage.committed[3] == 21);
}

TEST_CASE("a sink that claims one lane after another is not stalled", "[sink]") {
  SinkStage stage;
  for (LaneId lane = 1; lane <= 4; ++lane) {
    stage.append(lane, 1);
    stage.lanes.at(lane).is_unclaimed = true;
    if (lane > 1) stage.lanes.at(lane - 1).is_unclaimed = false;
    stage.core->on_news();
    stage.run(Seconds{10});
    CHECK(stage.core->state() == State::delivering);
  }
  CHECK(stage.received.size() == 3);
}

TEST_CASE("a sink is stalled while it cannot claim a lane", "[sink]") {
  SinkStage stage;
  stage.append(1, 3);
  stage.lanes.at(1).is_unclaimed = true;
  stage.run(Seconds{14});
  CHECK(stage.core->state() == State::delivering);
  stage.run(Seconds{2});
  CHECK(stage.core->state() == State::stalled);

  stage.core->on_claim_failed("denied");
  stage.append(2, 1);  // Another lane's delivery does not end the stall.
  stage.run(Seconds{1});
  CHECK(stage.received.size() == 1);
  CHECK(stage.core->state() == State::stalled);
  CHECK(stage.core->last_error().ends_with("denied"));

  stage.lanes.at(1).is_unclaimed = false;
  stage.core->on_news();
  stage.run(Seconds{1});
  CHECK(stage.received.size() == 4);
  CHECK(stage.core->state() == State::delivering);
}

}  // namespace naru::broker::sink_core_test
