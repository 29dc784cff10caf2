// test/broker/fleet/lane/guard_check_test.cpp
//
// Goal: each cause of distrust has its cut-off and its refusal, and the refusals keep their order.
// Method: reports go straight to the fleet, and the test sets the clock.

#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/session/hop/report_gap.hpp"
#include "test/broker/session/leader/command_dialogue.hpp"

namespace naru::broker::guard_check_test {
namespace {

using Catch::StartsWith;
using command_dialogue::device;

constexpr WallMillis first_report_at = 1'800'000'000'000;
constexpr const char* after_loss = "the values are not known: they were measured before a restore";
constexpr const char* after_clock = "the age of the values is not known";

const CommandGuard any_age{"speed = 0"}, recent{"speed = 0", 60}, waiting{"speed = 0", 60, true};

struct GuardBench : command_dialogue::Bench {
  GuardBench() {
    ShardSettings changed = core.settings();
    changed.fleet.devices_per_lane = 10;
    core.reload(changed);
    turn(wall);
    report(R"({"speed":0,"gear":"P"})");
    pass_second();
  }
  void pass_second() { turn(wall += 1'000); }
  void send(hop::StreamAppend append) {
    core.fleet().on(append);
    core.end_turn();
    if (std::exchange(fails_next_write, false)) commit_once(Errc::no_space);
    commit();
  }
  void report(BytesView payload) {
    storage::MessageView view;
    view.stamp.received_at = wall;
    view.sender = device;
    view.topic = "telemetry";
    view.payload = payload;
    hop::StreamAppend append = append_to_state(device, storage::Message::make(view), Repeat::none);
    append.note_text = ReportHead{{}, Evidence::of_arrival()}.encode("last-state");
    send(std::move(append));
  }
  void doubt_clock() { core.fleet().on_clock_doubted(wall + 100'000); }
  TrustedSince trust(const CommandGuard& guard) {
    return core.fleet().guards().trusted_since(lane(), device, guard);
  }
  Bytes check(const CommandGuard& guard) {
    return core.fleet().guards().check(lane(), device, guard);
  }

  WallMillis wall = first_report_at;
  bool fails_next_write = false;
};

}  // namespace

TEST_CASE("without a cause, a guard trusts values of any time", "[session][guard]") {
  GuardBench bench;
  CHECK(bench.trust(waiting).cause() == Distrust::none);
  CHECK(bench.trust(waiting).time() == 0);
  CHECK(bench.check(waiting).empty());
}

TEST_CASE("a report that the store refuses ends the trust in older values", "[session][guard]") {
  GuardBench bench;
  bench.fails_next_write = true;
  bench.report(R"({"speed":97,"gear":"D"})");
  bench.pass_second();
  CHECK_THAT(bench.check(recent), StartsWith(after_loss));
  bench.report(R"({"speed":0,"gear":"P"})");
  CHECK(bench.check(recent).empty());
}

TEST_CASE("the jump of a clock that is set is no part of a guard's duration", "[session][guard]") {
  const CommandGuard for_an_hour{"speed = 0", 86'400, true, 3'600};
  GuardBench bench;
  CHECK_FALSE(bench.check(for_an_hour).empty());
  bench.report(R"({"speed":0})");
  bench.wall += 7'200'000;
  bench.core.fleet().on_clock_trusted();
  bench.pass_second();
  bench.report(R"({"speed":0})");
  CHECK_FALSE(bench.check(for_an_hour).empty());
}

TEST_CASE("only a waiting guard distrusts values before the connection", "[session][guard]") {
  GuardBench bench;
  bench.connect(0);
  CHECK(bench.trust(waiting).cause() == Distrust::connection);
  CHECK(bench.trust(waiting).time() == bench.wall);
  CHECK(bench.check(waiting) == "speed was measured before the device last connected");
  CHECK(bench.trust(recent).cause() == Distrust::none);
  CHECK(bench.check(recent).empty());
  bench.report(R"({"speed":0})");
  CHECK(bench.check(waiting).empty());
}

TEST_CASE("every guard distrusts values before a loss", "[session][guard]") {
  GuardBench bench;
  CHECK_FALSE(bench.lane().loss(bench.wall));
  bench.lane().skip_lost_offsets(bench.wall);
  CHECK(bench.lane().has_skipped_loss(bench.wall));
  CHECK_FALSE(bench.lane().has_skipped_loss(bench.wall + 1));
  CHECK(bench.trust(any_age).cause() == Distrust::loss);
  CHECK(bench.trust(any_age).time() == bench.wall);
  CHECK_THAT(bench.check(any_age), StartsWith(after_loss));
  CHECK(bench.check({"client_id = 'car1'"}).empty());
  bench.report(R"({"speed":0})");
  CHECK(bench.check(any_age).empty());
  CHECK_THAT(bench.check({"speed = 0 and gear = 'P'"}), StartsWith(after_loss));
}

TEST_CASE("a loss that a wrong clock has dated excludes no value", "[session][guard]") {
  GuardBench bench;
  bench.lane().skip_lost_offsets(bench.wall + clock_tolerance + 1);
  CHECK(bench.trust(any_age).cause() == Distrust::none);
  CHECK(bench.check(any_age).empty());
}

TEST_CASE("a guard with max_age_s distrusts ages after the clock went back", "[session][guard]") {
  GuardBench bench;
  bench.doubt_clock();
  CHECK(bench.trust(recent).cause() == Distrust::clock);
  CHECK(bench.trust(recent).time() == TrustedSince::never);
  CHECK_THAT(bench.check(recent), StartsWith(after_clock));
  CHECK_THAT(bench.check({"client_id = 'car1'", 60}), StartsWith(after_clock));
  CHECK(bench.check(any_age).empty());

  bench.report(R"({"speed":0})");
  CHECK(bench.trust(recent).time() == bench.wall);
  CHECK(bench.check(recent).empty());
  CHECK_THAT(bench.check({"gear = 'P'", 60}), StartsWith(after_clock));

  bench.turn(bench.wall += 160'001);  // Each doubted time is now older than max_age_s.
  CHECK(bench.trust(recent).cause() == Distrust::none);
}

TEST_CASE("a refusal names the first cause, and not the latest cut-off", "[session][guard]") {
  GuardBench bench;
  const CommandGuard timed{"speed = 0", 60, true, 30};
  bench.doubt_clock();
  CHECK(bench.check(timed) == "speed = 0 has held for 0 s, and for_s is 30");
  bench.lane().skip_lost_offsets(bench.wall);
  CHECK(bench.trust(timed).cause() == Distrust::clock);
  CHECK_THAT(bench.check(timed), StartsWith(after_loss));
  CHECK(bench.check({"speed = 1", 60}) == "speed = 1 does not hold: speed is 0");
  bench.connect(0);
  CHECK(bench.check(timed) == "speed was measured before the device last connected");
}

TEST_CASE("a bridge's gap makes the values up to its time unfit", "[session][guard]") {
  GuardBench bench;
  const hop::StreamAppend gap = ReportGap{device, first_report_at}.encode();
  CHECK(gap.message.message->view().topic == "$gateway/car1/gap");
  CHECK_FALSE(ReportGap::decode(request_for_instructions(device)));
  bench.send(ReportGap{device, first_report_at - 1}.encode());
  CHECK(bench.check(any_age).empty());
  bench.send(gap);
  CHECK_THAT(bench.check(any_age), StartsWith("speed is not known"));
  bench.report(R"({"speed":0})");
  CHECK(bench.check(any_age).empty());
}

}  // namespace naru::broker::guard_check_test
