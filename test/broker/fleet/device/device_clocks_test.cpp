// test/broker/fleet/device/device_clocks_test.cpp
//
// Goal: only reports that advance at the pace of their arrival set a state's times back.

#include "broker/fleet/device/device_clocks.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::device_clocks_test {
namespace {

constexpr WallMillis noon = 1'800'000'000'000, hour = 3'600'000;

struct Car {
  Car() { wins(noon, noon); }

  // Returns true if the state has taken the report.
  bool wins(WallMillis measured_at, WallMillis arrival) {
    const Bytes json = R"({"speed":1,"ts":)" + std::to_string(measured_at) + "}";
    const Report report =
        Report::parse(json, {{}, {measured_at, TimeSource::device_clock}}).value();
    state.reported.note_clock(arrival);
    clocks.make_way("car", report, arrival, state.reported);
    return state.merge(report.samples.front().update, measured_at, StateSection::Order::wins_ties);
  }

  DeviceClocks clocks;
  DeviceState state;
};

}  // namespace

TEST_CASE("A clock that was set back is recognized after five seconds", "[device]") {
  Car car;
  CHECK_FALSE(car.wins(noon - hour + 1'000, noon + 1'000));
  CHECK_FALSE(car.wins(noon - hour + 5'999, noon + 5'999));
  CHECK(car.wins(noon - hour + 6'000, noon + 6'000));
  CHECK(car.wins(noon - hour + 7'000, noon + 7'000));
  CHECK(car.state.reported.is_unfit({Bytes{"speed"}}));
  CHECK(car.wins(noon, noon + hour));
  CHECK_FALSE(car.state.reported.is_unfit({Bytes{"speed"}}));
}

TEST_CASE("A buffer stays late, however long its upload takes", "[device]") {
  Car car;
  const WallMillis speed_up = GENERATE(0U, 2U, 10U);
  for (WallMillis passed = 1'000; passed <= 300'000; passed += 1'000)
    CHECK_FALSE(car.wins(noon - hour + passed * speed_up, noon + passed));
}

TEST_CASE("A buffer stays late if each live report brings one of its samples", "[device]") {
  Car car;
  for (WallMillis passed = 10'000; passed <= 100'000; passed += 10'000) {
    CHECK(car.wins(noon + passed, noon + passed));
    CHECK_FALSE(car.wins(noon - hour + passed, noon + passed));
  }
}

}  // namespace naru::broker::device_clocks_test
