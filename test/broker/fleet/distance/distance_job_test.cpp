// test/broker/fleet/distance/distance_job_test.cpp
#include <catch2/catch.hpp>

#include "test/support/car_days.hpp"

namespace naru::broker::distance_job_test {
namespace {

using namespace car_days;
using enum DistanceStatus;

// Times are in seconds of the day.
struct Car {
  static WallMillis time(WallMillis seconds) { return day_start + seconds * second; }

  void report(WallMillis at, double speed, std::optional<double> north,
              std::optional<double> odometer) {
    messages.push_back({0, {make_sample(time(at), speed, north, odometer)}});
  }
  // Reports every ten seconds, both ends included. The speed is in metres a second.
  void go(WallMillis from, WallMillis to, double speed) {
    for (WallMillis at = from; at <= to; at += 10) {
      metres += 10 * speed;
      report(at, speed * 3.6, metres, 800'000 + metres);
    }
  }
  void read(WallMillis from, const std::vector<double>& odometers) {
    for (const double odometer : odometers)
      report(std::exchange(from, from + 10), 36, {}, odometer);
  }
  DistanceQuery query(WallMillis from, WallMillis to) const {
    DistanceQuery made = make_query({time(from), time(to)}, trip);
    made.erased = erased;
    return made;
  }
  DistanceAnswer distance(WallMillis from, WallMillis to) const {
    return measure(query(from, to), messages);
  }

  TripDefinition trip = drive_definition(true);
  MeasurementTimes erased;
  double metres = 0;
  std::vector<Message> messages;
};

TEST_CASE("distance: an odometer counts across a rollover, a reset and wild readings") {
  const auto metres = [](const std::vector<double>& odometers) {
    Car car;
    car.read(0, odometers);
    return car.distance(0, 10 * (odometers.size() - 1)).metres;
  };
  CHECK(metres({999'999'800, 999'999'950, 50, 150, 250}) == 450);
  CHECK(metres({500'000, 500'100, 30, 130, 230}) == 330);
  CHECK(metres({500'000, 500'100, 90'000'000, 500'300, 500'400}) == 400);
  CHECK(metres({500'000, 500'100, 7, 500'300, 500'400}) == 400);
  CHECK(metres({500'000, 500'100, 501'100, 500'300, 500'400}) == 400);
  CHECK(metres({500'000, 500'100, 77'000'000, 77'000'100, 77'000'200}) == 300);
}

TEST_CASE("distance: a fix that repeats while the car drives does not measure its way") {
  for (const WallMillis frozen_until : {WallMillis{700}, WallMillis{2'000}}) {
    Car car;
    car.trip = drive_definition(false);
    double fixed = 0;
    for (WallMillis at = 0; at <= 1'400; at += 10) {
      const double speed = at > 60 && at <= 1'200 ? 14 : 0;
      car.metres += at < 400 || at > 700 ? 10 * speed : -10 * speed;  // It turns back meanwhile.
      if (at < 100 || at > frozen_until) fixed = car.metres;
      car.report(at, speed * 3.6, fixed, {});
    }
    CHECK(car.distance(0, 1'300).status == waiting);
  }
}

TEST_CASE("distance: the speeds alone reveal an odometer that has never moved") {
  Car car;
  for (WallMillis at = 0; at <= 1'400; at += 10)
    car.report(at, at > 60 && at <= 1'260 ? 50 : 0, {}, 800'000);
  CHECK(car.distance(0, 1'300).status == waiting);
}

TEST_CASE("distance: two ranges divide the way between two readings") {
  Car car;
  car.report(0, 0, 0, 800'000);
  for (WallMillis at = 10; at <= 300; at += 10)  // It stands from 110 s to 150 s.
    car.report(at, at > 100 && at <= 150 ? 0 : 36, {}, {});
  car.report(310, 0, {}, 802'500);
  CHECK(car.distance(0, 130).metres == 1'000);
  CHECK(car.distance(130, 310).metres == 1'500);
}

TEST_CASE("distance: a dead zone at the end leaves the bill between two readings") {
  Car car;
  car.go(0, 60, 0);
  car.go(70, 300, 10);
  DistanceAnswer answer = car.distance(30, 900);
  CHECK(answer.status == waiting);
  CHECK(answer.reported_until == Car::time(300));
  CHECK(answer.metres == 2'400);

  car.metres = 7'000;
  car.go(1'200, 9'000, 0);
  answer = car.distance(30, 900);
  CHECK(answer.status == waiting);
  CHECK((bounds(answer, 2'400) && bounds(answer, 7'000) && !bounds(answer, 7'500)));
  REQUIRE(answer.gaps.size() == 1);
  CHECK(answer.gaps[0].from == Car::time(300));
  CHECK(answer.gaps[0].to == Car::time(900));
  CHECK(car.distance(30, 1'300).status == complete);
  car.trip = drive_definition(false);
  CHECK(car.distance(30, 1'300).status == waiting);
}

TEST_CASE("distance: an old reading is not shared out over an unseen drive") {
  Car car;
  car.go(0, 60, 0);
  car.metres = 20'000;
  car.go(3'700, 3'800, 0);
  const DistanceAnswer answer = car.distance(1'800, 3'750);
  CHECK(answer.status == waiting);
  CHECK((bounds(answer, 0) && bounds(answer, 20'000)));
}

TEST_CASE("distance: the fixes divide the way of an odometer that catches up") {
  Car car;
  car.go(0, 60, 0);
  car.go(70, 300, 10);
  for (WallMillis at = 310; at <= 1'400; at += 10) {
    car.metres += at <= 1'300 ? 100 : 0;
    car.report(at, at <= 1'300 ? 36 : 0, car.metres, 802'400);
  }
  DistanceAnswer answer = car.distance(30, 1'350);
  CHECK(answer.status == waiting);
  CHECK(bounds(answer, 12'400));
  car.go(1'410, 1'420, 0);
  answer = car.distance(30, 1'350);
  CHECK(answer.status == complete);
  CHECK(answer.metres == 12'400);
}

TEST_CASE("distance: a buffer without times is not taken for the time of its upload") {
  Car car;
  car.trip = drive_definition(GENERATE(false, true));
  car.go(0, 60, 0);
  const std::size_t live = car.messages.size();
  car.go(1'000, 1'020, 0);
  car.go(1'030, 2'020, 10);
  for (std::size_t i = 0; i < car.messages.size(); ++i) {
    TimedSample& sample = car.messages[i].samples[0];
    sample.is_device_time = false;
    if (i >= live) sample.at = Car::time(5'000) + i;
  }
  const DistanceAnswer answer = car.distance(30, 3'000);
  CHECK(answer.status == waiting);
  CHECK(bounds(answer, 10'000));
  CHECK(car.distance(30, 5'000).status == waiting);
  car.messages.erase(car.messages.begin(), car.messages.begin() + static_cast<long>(live));
  CHECK(car.distance(30, 3'000).status == waiting);
}

TEST_CASE("distance: a speed of 0 does not show that a car has stayed at a barrier") {
  Car car;
  car.go(0, 100, 10);
  car.go(110, 130, 0);
  car.report(3'000, 0, {}, {});
  CHECK(car.distance(0, 300).status == waiting);
}

TEST_CASE("distance: a will shows nothing about an upload") {
  Car car;
  car.go(0, 100, 10);
  car.go(110, 130, 0);
  car.messages.push_back({0, {{Car::time(400), {leaf("online", "false")}, false}}});
  CHECK(car.distance(0, 300).status == waiting);
}

TEST_CASE("distance: an odometer that is read only on the road keeps no bill waiting") {
  Car car;
  car.go(0, 100, 10);
  car.report(110, 36, 1'200, {});
  for (WallMillis at = 120; at < 8'000; at += 1'800) car.report(at, 0, 1'200, {});
  const DistanceAnswer answer = car.distance(0, 200);
  CHECK(answer.status == complete);
  CHECK(answer.metres == 1'100);
  car.report(9'000, 36, 1'300, 801'330);
  CHECK(car.distance(0, 200).metres == 1'100);
}

TEST_CASE("distance: an erasure cuts its own range, and adds nothing to the next one") {
  Car car;
  car.go(0, 60, 0);
  car.metres = 5'000;  // The erased rental.
  car.erased.add({Car::time(70), Car::time(1'000)});
  SECTION("which is whole if the car still stands") {
    car.go(1'010, 1'020, 0);
    car.go(1'030, 1'100, 10);
    car.go(1'110, 1'200, 0);
    CHECK(car.distance(70, 1'000).status == cut);
    CHECK(car.distance(100, 200).source == DistanceSource::none);
    const DistanceAnswer around = car.distance(0, 1'150);
    CHECK((around.status == cut && around.metres == 800 && bounds(around, 5'800)));
    CHECK(car.distance(0, 70).status == complete);
    const DistanceAnswer next = car.distance(1'000, 1'150);
    CHECK(next.status == complete);
    CHECK(next.metres == 800);
  }
  SECTION("and is cut if its start went with the erasure") {
    car.go(1'060, 1'100, 10);
    car.go(1'110, 1'200, 0);
    CHECK(car.distance(1'000, 1'150).status == cut);
  }
}

TEST_CASE("distance: the drives are those within the range") {
  Car car;
  car.go(0, 200, 10);
  car.go(210, 900, 0);
  car.go(910, 1'200, 10);
  const std::vector<Bytes> drives = car.distance(105, 1'005).drives;
  REQUIRE(drives.size() == 2);
  CHECK_THAT(drives[0], Catch::Contains(R"("started_at":)" + std::to_string(Car::time(110))));
  CHECK_THAT(drives[0], Catch::Contains(R"("distance_m":1000,)") && Catch::Contains("stopped"));
  CHECK_THAT(drives[1], Catch::Contains(R"("distance_m":1000,)") && Catch::Contains("range_ended"));
}

TEST_CASE("distance: a stuck odometer is pointed out") {
  Car car;
  for (WallMillis at = 0; at <= 600; at += 10)
    car.report(at, 36, 10.0 * static_cast<double>(at), 5);
  const DistanceAnswer answer = car.distance(0, 600);
  CHECK((answer.is_odometer_behind && answer.status == waiting));
  CHECK((bounds(answer, 0) && bounds(answer, 6'000)));
}

TEST_CASE("distance: a range with too many samples is refused") {
  DistanceJob job{Car{}.query(0, 10'000)};
  std::vector<TimedSample> samples{{day_start, {leaf("speed", Bytes(30'000, '1'))}, true}};
  for (std::size_t bytes = 0; bytes < SampleSequence::bytes_max + 30'000; bytes += 30'000) {
    samples[0].values[0].value[0] ^= 2;
    job.add(samples);
  }
  CHECK(job.run(1).error().code == Errc::invalid);
}

}  // namespace
}  // namespace naru::broker::distance_job_test
