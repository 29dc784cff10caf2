// test/broker/fleet/rollout/rollout_test.cpp
#include "broker/fleet/rollout/rollout.hpp"

#include <catch2/catch.hpp>

#include "broker/fleet/firmware/firmware_messages.hpp"
#include "broker/session/command/command_ending.hpp"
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

constexpr WallMillis command_lifetime = 1'000'000;

void decide(Rollout& rollout, WallMillis now, bool can_send = true) {
  const std::uint64_t sent = rollout.open_end() - rollout.stages[rollout.open].counts[pending];
  rollout.decide(now, {sent, can_send, command_lifetime, rollout.count(healthy)});
}

std::vector<std::uint64_t> ends_of(const Rollout& rollout) {
  std::vector<std::uint64_t> ends;
  ends.reserve(rollout.stages.size());
  for (const RolloutStage& stage : rollout.stages) ends.push_back(stage.end);
  return ends;
}

// Sets the counts of one stage, and keeps those of the others.
void observe_stage(Rollout& rollout, std::size_t index, HealthCounts wanted, WallMillis now) {
  std::vector<StageCounts> counts;
  for (std::size_t i = 0; i <= rollout.open; ++i) counts.push_back(rollout.stages[i].counts);
  counts.at(index) = {};
  for (const auto& [health, count] : wanted) counts[index][health] = count;
  rollout.take_counts(counts);
  decide(rollout, now);
}

TEST_CASE("rollout: a stage needs enough results, then its soak, and then few open doubts") {
  Rollout rollout = three_stages();
  observe_stage(rollout, 0, {{offline, 20}}, 1'000);
  CHECK(rollout.explain(false, 0) == "stage 1 has no result, and its devices are offline");
  observe_stage(rollout, 0, {{offline, 10}, {healthy, 7}, {in_progress, 3}}, 100'000);
  CHECK(rollout.explain(false, 0) == "stage 1 has 7 of the 8 results that it needs");
  observe_stage(rollout, 0, {{offline, 10}, {healthy, 8}, {in_progress, 2}}, 200'000);
  decide(rollout, 259'999);
  CHECK(rollout.explain(false, 0) == "stage 1 is soaking");
  observe_stage(rollout, 0, {{offline, 10}, {healthy, 8}, {unconfirmed, 2}}, 260'000);
  CHECK(rollout.explain(false, 0) == "stage 1 waits for the reports of 2 devices");
  CHECK(rollout.open_end() == 20);
  observe_stage(rollout, 0, {{offline, 10}, {healthy, 10}}, 261'000);
  CHECK(rollout.open_end() == 200);

  SECTION("an earlier stage that turns bad halts it") {
    observe_stage(rollout, 0, {{offline, 10}, {healthy, 9}, {unhealthy, 1}}, 262'000);
    CHECK(rollout.explain(false, 0) == "of the 10 devices that stage 1 has reached: 1 unhealthy");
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
  decide(rollout, 2'000);
  CHECK(rollout.phase == Rollout::Phase::halted);
  CHECK(rollout.resume());
  observe_stage(rollout, 0, {{healthy, 17}, {failed, 2}, {silent, 1}}, 3'000);
  CHECK_FALSE(rollout.is_paused());
  observe_stage(rollout, 0, {{healthy, 16}, {failed, 2}, {silent, 2}}, 4'000);
  CHECK(rollout.explain(false, 0) ==
        "of the 20 devices that stage 1 has reached: 2 failed, 2 silent");
}

TEST_CASE("rollout: a stage takes another device for each that is skipped") {
  Rollout rollout = three_stages();
  observe_stage(rollout, 0, {{skipped, 20}}, 1'000);
  CHECK(ends_of(rollout) == std::vector<std::uint64_t>{40, 220, 2000});
  CHECK(rollout.explain(false, 0) == "stage 1 has 20 commands to send");
  observe_stage(rollout, 0, {{skipped, 20}, {in_progress, 20}}, 2'000);
  CHECK(rollout.open_end() == 40);

  SECTION("until no later stage is left") {
    while (rollout.phase == Rollout::Phase::running)
      observe_stage(rollout, 0, {{skipped, rollout.open_end()}}, 3'000);
    CHECK(rollout.phase == Rollout::Phase::passed);
    CHECK(ends_of(rollout) == std::vector<std::uint64_t>{2000});
  }
  SECTION("but halts once its commands could have expired, and resuming opens no stage") {
    observe_stage(rollout, 0, {{skipped, 40}}, 1'000 + command_lifetime);
    CHECK(rollout.explain(false, 0) ==
          "stage 1 has had no result within the expiry of its commands");
    CHECK(rollout.resume());
    decide(rollout, 2 * command_lifetime);
    decide(rollout, 2 * command_lifetime + 100'000);
    CHECK(rollout.phase == Rollout::Phase::running);
    CHECK(ends_of(rollout) == std::vector<std::uint64_t>{60, 240, 2000});
    CHECK(rollout.open == 0);
  }
}

TEST_CASE("rollout: a stage that finds too few devices leaves its free places to the next") {
  Rollout rollout = three_stages();
  observe_stage(rollout, 0, {{pending, 20}}, 1'000);
  CHECK(rollout.explain(true, 0) == "stage 1 waits for a device that is online");
  observe_stage(rollout, 0, {{pending, 15}, {healthy, 5}}, 2'000);
  CHECK(rollout.soaks_since == 0);
  decide(rollout, 3'000, false);
  CHECK(rollout.explain(true, 0) == "stage 1 is soaking");
  decide(rollout, 63'000, false);
  CHECK(ends_of(rollout) == std::vector<std::uint64_t>{5, 200, 2000});
  CHECK(rollout.stages[0].counts[pending] == 0);
  CHECK(rollout.stages[1].counts[pending] == 195);
}

TEST_CASE("rollout: half of a stage's healthy devices must outlive its soak") {
  Rollout rollout = three_stages();
  observe_stage(rollout, 0, {{healthy, 20}}, 1'000);
  rollout.decide(70'000, {20, true, command_lifetime, 9});
  CHECK(rollout.explain(false, 70'000).starts_with("stage 1 waits until half of its healthy"));
  SECTION("they do") { rollout.decide(71'000, {20, true, command_lifetime, 10}); }
  SECTION("the operator does without them") {
    rollout.decide(2 * command_lifetime, {20, true, command_lifetime, 9});
    CHECK(rollout.phase == Rollout::Phase::halted);
    CHECK(rollout.resume());
    for (const WallMillis now : {3 * command_lifetime, 4 * command_lifetime})
      rollout.decide(now, {20, true, command_lifetime, 9});
  }
  CHECK(rollout.open == 1);
}

TEST_CASE("rollout: a soak ends with the devices that it was for") {
  Rollout rollout = three_stages();
  observe_stage(rollout, 0, {{healthy, 20}}, 1'000);
  observe_stage(rollout, 0, {{skipped, 20}}, 2'000);
  observe_stage(rollout, 0, {{skipped, 20}, {healthy, 20}}, 100'000);
  CHECK(rollout.explain(false, 0) == "stage 1 is soaking");
}

TEST_CASE("rollout: a halted one passes once its bad devices are replaced and none is left") {
  Rollout rollout = Rollout::begin({}, 20);
  observe_stage(rollout, 0, {{healthy, 10}, {failed, 5}, {offline, 5}}, 1'000);
  observe_stage(rollout, 0, {{healthy, 10}, {skipped, 5}, {offline, 5}}, 2'000);
  CHECK(rollout.phase == Rollout::Phase::halted);
  observe_stage(rollout, 0, {{healthy, 10}, {skipped, 10}}, 3'000);
  CHECK(rollout.phase == Rollout::Phase::passed);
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

CommandRow update_with(std::initializer_list<CommandState> states) {
  CommandRow command;
  command.id = "update";
  command.name = firmware_command;
  command.payload = firmware_payload({"gateway", "2.0", 1, Bytes(64, '0')});
  for (const CommandState state : states) command.steps.push_back({state, 200});
  return command;
}

TEST_CASE("rollout: without a condition, a device that reports a version must report the new one") {
  using enum CommandState;
  const CommandRow command = update_with({queued, running, succeeded});
  StateSection reported;
  const auto health_with = [&](BytesView arrived) {
    return judge_device({&command, true, reported, {}, {}, arrived}, {{}, {}, 1'000}, 500).health;
  };
  CHECK(health_with("") == healthy);
  reported.merge(flatten_patch(whole_json(R"({"firmware":"1.0"})")).value(), 50,
                 StateSection::Order::wins_ties);
  CHECK(health_with("") == unconfirmed);
  CHECK(health_with(R"("2.0")") == healthy);
  CHECK(health_with("2.0") == healthy);
  CHECK(health_with(R"("1.0")") == unhealthy);
  // In the millisecond of the success, the report can have come first.
  reported.merge(flatten_patch(whole_json(R"({"firmware":"2.0"})")).value(), 200,
                 StateSection::Order::wins_ties);
  CHECK(health_with("") == unconfirmed);
}

TEST_CASE("rollout: a device that has installed nothing is no evidence") {
  const CommandRow command = update_with({CommandState::queued, CommandState::succeeded});
  const StateSection nothing;
  const DeviceOutcome outcome = judge_device({&command, true, nothing}, {{}, {}, 1'000}, 500);
  CHECK(outcome.health == skipped);
  CHECK_FALSE(outcome.has_acted);
}

TEST_CASE("rollout: a later update replaces a device's health only if it may have installed") {
  using enum CommandState;
  const CommandRow command = update_with({queued, running, succeeded});
  const StateSection nothing;
  const auto outcome_after = [&](const std::vector<CommandRow>& later) {
    const DeviceOutcome outcome = judge_device({&command, true, nothing, {}, later}, {}, 200);
    return std::pair{outcome.health, outcome.has_acted};
  };
  const CommandRow waiting = update_with({queued}), done = update_with({running, succeeded});
  CommandRow stopped = update_with({running, cancelled});
  CHECK(outcome_after({waiting}) == std::pair{healthy, false});
  CHECK(outcome_after({waiting, done}) == std::pair{skipped, false});
  CHECK(outcome_after({update_with({queued, succeeded})}) == std::pair{healthy, true});
  CHECK(outcome_after({update_with({running, CommandState::failed})}) == std::pair{healthy, true});
  CHECK(outcome_after({stopped}) == std::pair{skipped, true});
  stopped.result = late_result(300, CommandState::failed, {});
  CHECK(outcome_after({stopped}) == std::pair{healthy, true});
}

}  // namespace
}  // namespace naru::broker
