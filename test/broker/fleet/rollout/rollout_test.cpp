// test/broker/fleet/rollout/rollout_test.cpp
#include "broker/fleet/rollout/rollout.hpp"

#include <catch2/catch.hpp>

#include "broker/text/hex.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

using enum RolloutHealth;
using HealthCounts = std::initializer_list<std::pair<RolloutHealth, std::uint64_t>>;

// Its stages have 20, 180 and 1,800 devices.
Rollout three_stages() {
  RolloutPlan plan;
  for (const char* const size : {"1%", "200", "100%"})
    plan.sizes.push_back(parse_stage_size(size).value_or(StageSize{}));
  plan.soak_s = 60;
  return Rollout::begin(plan, 2000);
}

// Sets the counts of one stage, and keeps those of the others.
void observe_stage(Rollout& rollout, std::size_t index, HealthCounts wanted, WallMillis now) {
  std::vector<StageCounts> counts;
  for (std::size_t i = 0; i <= rollout.open; ++i) counts.push_back(rollout.stages[i].counts);
  counts.at(index) = {};
  for (const auto& [health, count] : wanted) counts[index][health] = count;
  rollout.take_counts(counts);
  rollout.decide(now);
}

TEST_CASE("rollout: a stage needs enough results, then its soak, and then few open doubts") {
  Rollout rollout = three_stages();
  observe_stage(rollout, 0, {{offline, 20}}, 1'000);
  CHECK(rollout.explain() == "stage 1 has no device that is online");
  observe_stage(rollout, 0, {{offline, 10}, {healthy, 7}, {in_progress, 3}}, 100'000);
  CHECK(rollout.explain() == "stage 1 has 7 of the 8 results that it needs");
  observe_stage(rollout, 0, {{offline, 10}, {healthy, 8}, {in_progress, 2}}, 200'000);
  rollout.decide(259'999);
  CHECK(rollout.explain() == "stage 1 is soaking");
  observe_stage(rollout, 0, {{offline, 10}, {healthy, 8}, {unconfirmed, 2}}, 260'000);
  CHECK(rollout.explain() == "stage 1 waits for the reports of 2 devices");
  CHECK(rollout.open_end() == 20);
  observe_stage(rollout, 0, {{offline, 10}, {healthy, 10}}, 261'000);
  CHECK(rollout.open_end() == 200);

  SECTION("an earlier stage that turns bad halts it") {
    observe_stage(rollout, 0, {{offline, 10}, {healthy, 9}, {unhealthy, 1}}, 262'000);
    CHECK(rollout.explain() == "of the 10 devices that stage 1 has reached: 1 unhealthy");
  }
  SECTION("one early failure does not halt a large stage") {
    observe_stage(rollout, 1, {{pending, 179}, {failed, 1}}, 262'000);
    CHECK_FALSE(rollout.is_paused());
    observe_stage(rollout, 1, {{pending, 178}, {failed, 2}}, 263'000);
    CHECK(rollout.is_paused());
  }
}

TEST_CASE("rollout: only resuming a halt accepts bad devices, and only those so far") {
  Rollout rollout = three_stages();
  CHECK(rollout.pause());
  observe_stage(rollout, 0, {{healthy, 18}, {failed, 2}}, 1'000);
  CHECK(rollout.resume());
  rollout.decide(2'000);
  CHECK(rollout.phase == Rollout::Phase::halted);
  CHECK(rollout.resume());
  observe_stage(rollout, 0, {{healthy, 17}, {failed, 2}, {silent, 1}}, 3'000);
  CHECK_FALSE(rollout.is_paused());
  observe_stage(rollout, 0, {{healthy, 16}, {failed, 2}, {silent, 2}}, 4'000);
  CHECK(rollout.explain() == "of the 20 devices that stage 1 has reached: 2 failed, 2 silent");
}

TEST_CASE("rollout: a stage whose commands have all ended unused halts") {
  Rollout rollout = three_stages();
  observe_stage(rollout, 0, {{skipped, 20}}, 1'000);
  CHECK(rollout.explain() == "the commands of stage 1 have all ended without a result");
}

TEST_CASE("rollout: after its last stage it halts only while a device can still be spared") {
  Rollout rollout = Rollout::begin({}, 20);
  observe_stage(rollout, 0, {{healthy, 15}, {offline, 5}}, 1'000);
  REQUIRE(rollout.phase == Rollout::Phase::passed);
  const std::uint64_t late = GENERATE(0U, 5U);
  observe_stage(rollout, 0, {{healthy, 15 - late}, {unhealthy, 5}, {offline, late}}, 2'000);
  CHECK(rollout.is_paused() == (late != 0));
}

TEST_CASE("rollout: its record keeps its bytes") {
  Rollout rollout = three_stages();
  observe_stage(rollout, 0, {{healthy, 20}}, 1'000);
  CHECK(encode_hex(storage::encode_row(rollout)) ==
        "0103e80701c80100a08d06013c00901c500a030014e80709000000001400000000000014c801"
        "0009b40100000000000000000000c801d00f0009880e000000000000000000000000e80700ffffffffffffffff"
        "ff0101");
}

TEST_CASE("rollout: the health of a device does not depend on its clock") {
  constexpr WallMillis success = 4'000'500;
  const WallMillis lag = GENERATE(600U, 3'600'000U);
  CommandRow command;
  command.steps = {{CommandState::queued, 10}, {CommandState::succeeded, success}};
  const HealthRule rule = HealthRule::parse("version = 2", 1'000).value();
  StateSection reported;
  const auto health_after = [&](BytesView json, WallMillis arrival) {
    reported.merge(flatten_patch(whole_json(json)).value(), arrival - lag,
                   StateSection::Order::wins_ties);
    return judge_device({&command, true, reported, {.reported_at = arrival}}, rule, arrival).health;
  };
  CHECK(health_after(R"({"version":1})", success - 100) == unconfirmed);
  CHECK(health_after(R"({"speed":0})", success + 50) == unconfirmed);
  CHECK(health_after(R"({"version":2})", success + 100) == healthy);
}

TEST_CASE("rollout: only reports from its success on decide a device's health") {
  using enum CommandState;
  CommandRow command;
  command.steps = {{queued, 10}, {delivered, 20}, {running, 100}, {succeeded, 200}};
  const HealthRule rule = HealthRule::parse("version = 2 and not crashed", 1'000).value();
  StateSection reported;
  const auto health_after = [&](BytesView json, WallMillis at, WallMillis now = 500) {
    reported.merge(flatten_patch(whole_json(json)).value(), at, StateSection::Order::wins_ties);
    return judge_device({&command, true, reported}, rule, now).health;
  };
  CHECK(health_after(R"({"version":2})", 50) == unconfirmed);
  CHECK(health_after(R"({"speed":0})", 210) == unconfirmed);
  CHECK(health_after(R"({"speed":0})", 220, 1'201) == silent);
  CHECK(health_after(R"({"version":1})", 150) == unconfirmed);
  CHECK(health_after(R"({"version":2})", 230) == unconfirmed);
  CHECK(health_after(R"({"crashed":false})", 180) == unconfirmed);
  CHECK(health_after(R"({"crashed":true})", 190) == unconfirmed);
  CHECK(health_after(R"({"crashed":false})", 240) == healthy);
  CHECK(health_after(R"({"crashed":true})", 300) == unhealthy);
}

}  // namespace
}  // namespace naru::broker
