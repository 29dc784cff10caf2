// test/broker/fleet/device/guard_run_test.cpp
//
// Goal: a condition has held only for as long as unbroken measurements show.
// Method: reports with times of their own, and the run after each.

#include "broker/fleet/device/guard_run.hpp"
#include "broker/fleet/device/state_condition.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::guard_run_test {

struct Car {
  explicit Car(BytesView condition) : run(StateCondition::parse(condition).value(), 30) {}

  // Returns the seconds for which the condition has held.
  std::uint64_t report(WallMillis second, const Bytes& patch, bool is_fit = true) {
    StateUpdate update = parse_state_update(R"({"reported":)" + patch + "}").value();
    update.evidence = {second * 1000, is_fit ? TimeSource::device_clock : TimeSource::unknown};
    state.merge(update, second * 1000, StateSection::Order::wins_ties);
    run.observe("car", state.reported, 10'000'000, {});
    return run.held_ms(0) / 1000;
  }

  DeviceState state;
  GuardRun run;
};

const Bytes stands = R"({"speed":0})";

TEST_CASE("a run grows with measurements and ends with any doubt", "[device]") {
  Car car{"speed = 0"};
  CHECK(car.report(100, stands) == 0);
  CHECK(car.report(130, stands) == 30);
  CHECK(car.report(135, R"({"fuel":50})") == 30);
  CHECK(car.run.held_ms(120'000) == 10'000);
  CHECK(car.run.held_ms(131'000) == 0);
  SECTION("it drives") { car.report(140, R"({"speed":20})"); }
  SECTION("an unfit value") { car.report(140, stands, false); }
  SECTION("a value of another type") { car.report(140, R"({"speed":"0"})"); }
  SECTION("the value is removed") { car.report(140, R"({"speed":null})"); }
  SECTION("a late sample from within the run") { car.run.note_late(110'000); }
  CHECK(car.report(150, stands) == 0);
  car.run.note_late(149'000);
  CHECK(car.report(160, stands) == 10);
  CHECK(car.report(191, stands) == 0);  // A gap beyond max_age_s.
}

TEST_CASE("a run of several values is as short as that of the rarest", "[device]") {
  Car car{"speed = 0 and ignition = false"};
  car.report(100, R"({"ignition":false})");
  CHECK(car.report(105, stands) == 0);
  CHECK(car.report(125, stands) == 0);
  CHECK(car.report(126, R"({"ignition":false})") == 20);
  car.report(150, stands);
  car.report(175, stands);
  CHECK(car.report(176, R"({"ignition":false})") == 0);
}

}  // namespace naru::broker::guard_run_test
