// test/broker/fleet/alert/trip_step_test.cpp
//
// Goal: a trip has the times, the distance and the reason that a bill needs. Method: reports go
// through a trial.
#include "test/broker/fleet/alert/trial_drive.hpp"

namespace naru::broker::trip_step_test {
namespace {

using Catch::Contains;
using trial_drive::Drive;

const TripDefinition by_speed{.name = "drive", .begin = "speed > 5", .for_ms = 60'000};

}  // namespace

TEST_CASE("a trip spans short stops and leaves out drift", "[alert]") {
  Drive drive{{}, {{.name = "drive", .begin = "speed > 5", .for_ms = 60'000}}};
  drive.batch({{1, R"({"speed":30,"lat":50,"lon":8})"},
               {10, R"({"speed":0,"lat":50.01,"lon":8})"},
               {20, R"({"speed":2,"lat":50.01,"lon":8.0003})"},
               {30, R"({"speed":82.5,"lat":0,"lon":0})"},
               {40, R"({"speed":0,"lat":50.02,"lon":8})"},
               {50, R"({"speed":0,"lat":50.0202,"lon":8})"}});
  REQUIRE(drive.events() == "-drive@40");
  CHECK(drive.trial.events()[0].json ==
        R"({"trip":"drive","device":"car","started_at":1000,"ended_at":40000,)"
        R"("counted_from":1000,"counted_to":40000,"start":{"lat":50,)"
        R"("lon":8},"end":{"lat":50.02,"lon":8},"distance_m":2224,"distance_source":"positions",)"
        R"("top_speed":82.5,"reason":"stopped"})");
}

TEST_CASE("a car that idles covers no distance", "[alert]") {
  Drive drive{{}, {{"drive", "ignition"}}};
  if (GENERATE(false, true)) drive.report(1, R"({"speed":0.3})");
  drive.batch({{2, R"({"ignition":true,"lat":50,"lon":8})"},
               {3, R"({"lat":50.0002})"},
               {4, R"({"ignition":false,"lat":49.9998})"}});
  REQUIRE(drive.events() == "-drive@4");
  CHECK_THAT(drive.trial.events()[0].json, Contains(R"("distance_m":0,)"));
}

TEST_CASE("a trip starts where the car stood", "[alert]") {
  Drive drive{{}, {by_speed}};
  drive.move(1, 0, 0);
  drive.move(61, 60, 1'000);
  drive.move(121, 0, 2'000);
  REQUIRE(drive.events() == "-drive@121");
  CHECK_THAT(drive.json(0), Contains(R"("start":{"lat":50,)") && Contains(R"("distance_m":2000,)"));
}

TEST_CASE("a fix that is invalid or out of reach adds no distance", "[alert]") {
  Drive drive{{}, {by_speed}};
  drive.move(1, 60, 0);
  if (GENERATE(false, true)) {
    drive.move(31, 60, 900'000);
  } else {
    drive.move(31, 60, 3'000, R"(,"valid":false)");
  }
  drive.move(61, 0, 1'000);
  REQUIRE(drive.events() == "-drive@61");
  CHECK_THAT(drive.json(0), Contains(R"("distance_m":1000,)"));
}

TEST_CASE("a trip ends in a garage, and the values left over begin no other", "[alert]") {
  const bool is_silent = GENERATE(false, true);
  Drive drive{{}, {by_speed}};
  drive.move(1, 60, 0);
  drive.move(61, 8, 1'000);
  for (WallMillis second = 300; !is_silent && second < 50'000; second += 300)
    drive.move(second, 8, 1'000, R"(,"valid":false)");
  drive.move(50'000, 60, 1'200);
  drive.move(50'060, 0, 2'000);
  REQUIRE(drive.events() == "-drive@61 -drive@50060");
  CHECK_THAT(drive.json(0), Contains(is_silent ? R"("reason":"silence")" : R"("reason":"no_fix")"));
  CHECK_THAT(drive.json(1), Contains(R"("distance_m":1000,)"));
}

TEST_CASE("an odometer gives the distance, without its glitches", "[alert]") {
  // The kilometres of the parked car, and then every ten seconds of the trip.
  const auto [readings, metres] = GENERATE(table<std::vector<double>, int>({
      {{500, 500.5, 0, 65'535, 501, 501.5}, 1'500},
      {{500, 500.5, 508.5, 501, 501.5}, 1'500},  // A spike.
      {{500, 500.5, 502.5, 501, 501.5}, 1'500},  // One that a car could drive.
      {{500, 500.5, 0.1, 0.6, 1.1}, 1'500},      // A reset.
      {{500, 520, 520.5, 521, 521.5}, 1'500},    // A way before the trip.
  }));
  Drive drive{{}, {{.name = "drive", .begin = "on", .odometer = "km * 1000"}}};
  for (std::size_t i = 0; i < readings.size(); ++i) {
    const Bytes is_on = i == 0 || i + 1 == readings.size() ? "false" : "true";
    drive.report(10 + 10 * i,
                 R"({"on":)" + is_on + R"(,"km":)" + std::to_string(readings[i]) + "}");
  }
  CHECK_THAT(drive.json(0), Contains(R"("distance_m":)" + std::to_string(metres) +
                                     R"(,"distance_source":"odometer")"));
}

TEST_CASE("the fixes take over from an odometer that is stuck", "[alert]") {
  Drive drive{{}, {{.name = "drive", .begin = "speed > 5", .odometer = "m"}}};
  drive.move(1, 60, 0, R"(,"m":100)");
  drive.move(61, 60, 1'000, R"(,"m":600)");
  drive.move(361, 0, 6'000, R"(,"m":600)");
  CHECK_THAT(drive.json(0), Contains(R"("distance_m":6000,"distance_source":"positions")"));
}

TEST_CASE("a jump beyond the car's speed counts unless the next fix takes it back", "[alert]") {
  const int last = GENERATE(1'200, 5'600);
  Drive drive{{}, {by_speed}};
  drive.move(1, 36, 0);
  drive.move(61, 36, 5'000);
  drive.move(121, 0, last);
  REQUIRE(drive.events() == "-drive@121");
  CHECK_THAT(drive.json(0), Contains(R"("distance_m":)" + std::to_string(last) + ","));
}

TEST_CASE("without a speed, the fixes show whether the car stands", "[alert]") {
  Drive drive{{}, {by_speed}};
  drive.move(1, 60, 0);
  for (WallMillis second = 31; second < 400; second += 30) {
    drive.report(second, R"({"speed":null,"lon":8,"lat":50.0)" +
                             std::to_string(std::min<WallMillis>(second / 30, 5)) + "}");
  }
  CHECK(drive.events() == "-drive@181");
}

TEST_CASE("a fix that trails the stop counts without the device's clock", "[alert]") {
  Drive drive{{}, {by_speed}};
  const auto arrive = [&drive](WallMillis at, BytesView json) {
    drive.trial.add("car", Report::parse(json, {}).value(), at);
  };
  arrive(1'000, R"({"speed":60,"lat":50,"lon":8})");
  arrive(61'000, R"({"speed":0})");
  arrive(61'020, R"({"lat":50.01,"lon":8})");
  REQUIRE(drive.events() == "-drive@61");
  CHECK_THAT(drive.json(0), Contains(R"("distance_m":1112,)"));
}

TEST_CASE("a trip without positions has no distance", "[alert]") {
  Drive drive{{}, {by_speed}};
  drive.batch({{1, R"({"speed":30})"}, {9, R"({"speed":0})"}, {10, R"({"speed":null})"}});
  REQUIRE(drive.events() == "-drive@9");
  CHECK_THAT(drive.json(0), Contains(R"("distance_m":0,"distance_source":null,)"));
}

}  // namespace naru::broker::trip_step_test
