// test/broker/sink/rejection_screen_test.cpp
//
// A SinkCore whose target rejects records. Each lane has one key, and an offset is also a time.

#include <algorithm>
#include <utility>

#include <catch2/catch.hpp>

#include "test/broker/sink/sink_stage.hpp"

namespace naru::broker::rejection_screen_test {
namespace {

using State = SinkCore::State;
constexpr LaneId keys = 40;

void append_to_all(SinkStage& stage, std::uint64_t records, LaneId lanes = keys) {
  for (LaneId lane = 0; lane < lanes; ++lane) stage.append(lane, records);
}

// Returns true if each lane's records have arrived once and in order.
bool is_in_order(const SinkStage& stage) {
  std::map<LaneId, std::uint64_t> last;
  return std::ranges::all_of(stage.received, [&](SinkPlace place) {
    return std::exchange(last[place.lane], place.offset) < place.offset;
  });
}

}  // namespace

TEST_CASE("A sink whose target rejects every key stalls, and resumes after the repair", "[sink]") {
  // With 20, the records of one key use the whole capacity.
  SinkStage stage{{.records_max = GENERATE(20u, 10'000u), .is_atomic = GENERATE(false, true)}};
  stage.refusal = GENERATE(Refusal::unfit, Refusal::together);
  const std::uint64_t first_rejected = GENERATE(1u, 4u);
  const LaneId lanes = GENERATE(LaneId{1}, LaneId{4}, keys);
  std::size_t attempts = 0;
  stage.refused.alone = [&](SinkPlace place) {
    ++attempts;
    return place.offset >= first_rejected;
  };
  append_to_all(stage, 30, lanes);
  stage.run(Seconds{30});
  attempts = 0;
  for (int second = 0; second < 60; ++second) {
    REQUIRE(stage.core->state() == State::stalled);
    stage.run(Seconds{1});
  }
  CHECK(attempts <= std::size_t{10} * (lanes + 30));
  CHECK_THAT(stage.core->last_error(),
             Catch::Contains("no newer one") && Catch::Contains("bad row"));
  stage.refused.alone = [](SinkPlace) { return false; };
  stage.run();
  CHECK(stage.buried.empty());
  CHECK((stage.received.size() == std::size_t{30} * lanes && is_in_order(stage)));
  CHECK((stage.core->state() == State::delivering && !stage.batches.single));
}

TEST_CASE("A repair in the middle of an attempt makes no dead letter", "[sink]") {
  SinkStage stage;
  stage.refusal = Refusal::unfit;
  stage.refused.alone = [](SinkPlace) { return true; };
  append_to_all(stage, 3);
  stage.run(Seconds{10});
  stage.refused.alone = [left = GENERATE(1, 20, 39)](SinkPlace) mutable { return left-- > 0; };
  stage.run();
  CHECK(stage.buried.empty());
  CHECK((stage.received.size() == std::size_t{3} * keys && is_in_order(stage)));
}

TEST_CASE("A repair makes no dead letter of a record that was rejected long before", "[sink]") {
  SinkStage stage;
  stage.refusal = Refusal::unfit;
  stage.refused.alone = [](SinkPlace place) { return place.lane == 0 && place.offset == 100; };
  stage.append(0, 100);
  for (int second = 0; second < 10; ++second) {  // Older records keep the sink from stalling.
    stage.append(1, 1);
    stage.run(Seconds{1});
  }
  stage.refused.alone = [](SinkPlace) { return false; };
  stage.append(1, 100);
  stage.run();
  CHECK(stage.buried.empty());
  CHECK((stage.received.size() == 210 && is_in_order(stage)));
}

TEST_CASE("Bad records become dead letters once the target accepts a newer one", "[sink]") {
  SinkStage stage{{.records_max = GENERATE(20u, 10'000u)}};
  stage.refusal = GENERATE(Refusal::unfit, Refusal::together);
  const LaneId lanes = GENERATE(LaneId{1}, LaneId{8});
  const std::uint64_t bad = GENERATE(1u, 30u);
  stage.refused.alone = [bad](SinkPlace place) { return place.offset <= bad; };
  append_to_all(stage, bad, lanes);
  stage.run();
  CHECK((stage.core->state() == State::stalled && stage.buried.empty()));
  // Only the devices with the bad records send anything.
  std::size_t good = 0;
  for (; stage.buried.size() < bad * lanes && good < 100; ++good) {
    append_to_all(stage, 1, lanes);
    stage.run(Seconds{10});
  }
  stage.run();
  CHECK(stage.buried.size() == bad * lanes);
  CHECK((stage.received.size() == good * lanes && is_in_order(stage)));
  CHECK((stage.core->state() == State::delivering && stage.core->lag().records == 0));
}

TEST_CASE("A bad record among good ones does not stall the sink", "[sink]") {
  SinkStage stage;
  stage.refusal = GENERATE(Refusal::unfit, Refusal::together);
  stage.refused.alone = [](SinkPlace place) { return place.offset == 2; };
  stage.append(0, 3);
  stage.run(Seconds{1});
  CHECK(stage.buried == std::vector<SinkPlace>{{0, 2}});
  CHECK((stage.received.size() == 2 && stage.core->state() == State::delivering));
}

TEST_CASE("All rejected records become dead letters if the operator says so", "[sink]") {
  SinkStage stage{{.screens_rejections = false}};
  stage.refused.alone = [](SinkPlace) { return true; };
  append_to_all(stage, 1);
  stage.run(Seconds{1});
  CHECK(stage.buried.size() == keys);
}

TEST_CASE("A request with an idempotency key is kept until its records expire", "[sink]") {
  SinkStage stage{{.keeps_requests = true}};
  stage.append(3, 5);
  while (stage.under_way.empty()) REQUIRE(stage.step());
  stage.under_way.clear();
  stage.run(Seconds{700});
  CHECK(stage.core->counters().targets == 1);
  stage.lanes.at(3).first = 3;
  stage.core->on_news();
  stage.run();
  CHECK((stage.core->counters().lost == 2 && stage.received.size() == 3));
}

}  // namespace naru::broker::rejection_screen_test
