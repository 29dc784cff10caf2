// test/broker/fleet/distance/generated_drives_test.cpp
//
// Seeded rentals on winding roads, against their true length. The ordinary ones must be complete.
// With any fault the bounds must hold, and a complete distance must be within the stated error.
#include <catch2/catch.hpp>
#include <cmath>
#include <numbers>

#include "broker/fleet/distance/distance_json.hpp"
#include "test/support/car_days.hpp"

namespace naru::broker::generated_drives_test {
namespace {

using namespace car_days;

// Three rentals of one car, second by second. The middle one is billed, and has a night in it.
class Rentals {
 public:
  explicit Rentals(std::uint64_t seed) : rng(seed) {
    interval = std::array{1U, 5U, 10U, 30U, 60U}.at(rng.below(5));
    odometer_step = std::array{0.0, 0.0, 1.0, 100.0, 1'000.0}.at(rng.below(5));
    is_town = rng.chance(0.5);
    parked_interval_ = std::array{0U, 0U, 600U, 3'600U}.at(rng.below(4));
    noise_m_ = static_cast<double>(rng.below(9));
    stand(120);
    drive();
    range.from = park(200 + rng.below(20'000));
    length = -driven_;
    drive();
    park(30'000);
    drive();
    length += driven_;
    range.to = park(200 + rng.below(20'000));
    drive();
  }

  struct Report {
    WallMillis at = 0;
    double speed = 0, east = 0, north = 0, odometer = 0;
    bool has_fix = true, is_dated = true;
  };

  DistanceAnswer answer(const MeasurementTimes& erased = {}) {
    std::vector<Message> messages;
    for (const Report& each : reports) {
      TimedSample sample = make_sample(
          each.at, each.speed * 3.6, each.has_fix ? std::optional{each.north} : std::nullopt,
          odometer_step != 0 ? std::optional{each.odometer} : std::nullopt);
      if (each.has_fix) sample.values[1] = leaf("lon", std::to_string(8 + each.east / 71'475));
      sample.is_device_time = each.is_dated;
      messages.push_back({0, {std::move(sample)}});
      std::swap(messages.back(), messages[rng.below(messages.size())]);
    }
    DistanceQuery query = make_query(range, drive_definition(odometer_step != 0));
    query.erased = erased;
    DistanceJob job{query};
    for (const Message& message : messages) job.add(message.samples);
    while (!job.run(1'000).value()) {
    }
    DistanceAnswer made = job.finish();
    made.drives.clear();
    json = distance_json(query, true, made);
    return made;
  }

  // Returns consecutive reports, of which the one before the first shows a moving car.
  std::span<Report> choose_part() {
    const auto is_moving = [&](std::size_t i) { return reports[i].speed > 2; };
    std::size_t first = 0;
    while (!is_moving(first)) first = rng.below(reports.size() - 1);
    const std::size_t count = (90 + rng.below(900)) / interval + 1;
    return std::span{reports}.subspan(first + 1, std::min(count, reports.size() - first - 1));
  }

  // The error that trips.md states for a complete distance.
  double stated_error() const {
    const double unmeasured = std::max(unmeasured_m_max, length / 100);
    if (odometer_step != 0) return unmeasured + odometer_step + 100;
    return unmeasured + 100 + length * (interval <= 10 || !is_town ? 0.05 : 0.15);
  }

  Rng rng;
  unsigned interval = 0;     // In seconds, on the road.
  double odometer_step = 0;  // 0 without an odometer.
  bool is_town = false;
  TimeSpan range;
  double length = 0;
  std::vector<Report> reports;
  Bytes json;  // Of the last answer.

 private:
  double spread(double limit) {
    return limit * (static_cast<double>(rng.below(2'001)) / 1'000 - 1);
  }

  void tick(unsigned every) {
    ++seconds_;
    east_ += speed_ * std::sin(heading_);
    north_ += speed_ * std::cos(heading_);
    driven_ += speed_;
    if (every == 0 || seconds_ < reported_at_ + every) return;
    reported_at_ = seconds_;
    const double shown = odometer_step != 0 ? driven_ - std::fmod(driven_, odometer_step) : 0;
    reports.push_back({day_start + seconds_ * second, speed_ + std::abs(spread(0.2)),
                       east_ + spread(noise_m_), north_ + spread(noise_m_), 800'000 + shown});
  }
  void stand(std::uint64_t seconds) {
    for (; speed_ > 0; tick(interval)) speed_ = std::max(0.0, speed_ - 2);
    for (; seconds != 0; --seconds) tick(interval);
  }
  void drive() {
    reported_at_ = seconds_;
    for (std::uint64_t roads = 6 + rng.below(8); roads != 0; --roads) {
      const double cruise = is_town ? 11 + spread(4) : 25 + spread(8), bend = spread(0.008);
      for (std::uint64_t left = 20 + rng.below(80); left != 0; --left, tick(interval)) {
        speed_ += std::clamp(cruise - speed_, -2.0, 1.5);
        heading_ += bend;
      }
      if (!is_town) continue;
      if (rng.chance(0.3)) stand(rng.below(50));
      heading_ += std::numbers::pi / 2 * (static_cast<double>(rng.below(3)) - 1);
    }
    stand(interval + 1);
  }
  // Returns a time at which the car is parked.
  WallMillis park(std::uint64_t seconds) {
    const WallMillis at = day_start + seconds_ * second + rng.below(seconds * second);
    for (; seconds != 0; --seconds) tick(parked_interval_);
    return at;
  }

  unsigned parked_interval_ = 0;  // 0 if a parked car is silent.
  double noise_m_ = 0;
  std::uint64_t seconds_ = 0, reported_at_ = 0;
  double east_ = 0, north_ = 0, heading_ = 0, speed_ = 0, driven_ = 0;
};

// Returns true if the answer is complete.
bool check_answer(Rentals& car, const MeasurementTimes& erased = {}) {
  const DistanceAnswer answer = car.answer(erased);
  CAPTURE(car.interval, car.odometer_step, car.is_town, car.length, car.json);
  CHECK(bounds(answer, car.length));
  CHECK(bounds(answer, static_cast<double>(answer.metres)));
  if (answer.status != DistanceStatus::complete) return false;
  CHECK(std::abs(static_cast<double>(answer.metres) - car.length) <= car.stated_error());
  return true;
}

constexpr std::uint64_t seeds = 80;

TEST_CASE("distance: an ordinary rental is complete") {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    Rentals car{seed};
    const bool is_complete = check_answer(car);
    CAPTURE(car.interval, car.odometer_step, car.is_town, car.length, car.json);
    // Fixes that are far apart do not show the bends of the road.
    CHECK((is_complete || (car.odometer_step == 0 && car.interval > 10)));
  }
}

TEST_CASE("distance: a line that the speeds show to be far too short is not complete") {
  Rentals car{1};
  car.odometer_step = 0;
  car.reports.clear();
  // At 50 km/h through a grid of streets, whose corners one fix a minute does not show.
  for (unsigned minute = 0; minute <= 40; ++minute) {
    const double diagonal = 420.0 * (std::clamp(minute, 5U, 35U) - 5);
    const bool moves = minute > 5 && minute < 35;
    car.reports.push_back({day_start + second * 60 * minute, moves ? 14.0 : 0, diagonal, diagonal});
  }
  car.range = {day_start + 120 * second, day_start + 2'280 * second};
  const DistanceAnswer answer = car.answer();
  CAPTURE(car.json);
  CHECK(bounds(answer, 24'000));
  CHECK(answer.status == DistanceStatus::waiting);
}

TEST_CASE("distance: a rental before the first stored report is not complete") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    Rentals car{seed};
    const WallMillis returned_at = car.range.to - 1;
    const auto is_earlier = [&](const Rentals::Report& each) { return each.at < returned_at; };
    Rentals::Report parked = *std::ranges::find_last_if(car.reports, is_earlier).begin();
    parked.at = returned_at;
    std::erase_if(car.reports, is_earlier);
    car.reports.push_back(parked);
    CHECK_FALSE(check_answer(car));
  }
}

TEST_CASE("distance: the bounds hold for a dead zone, and for each part of its upload") {
  std::size_t open = 0;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    Rentals car{seed};
    const std::span<Rentals::Report> part = car.choose_part();
    const std::vector<Rentals::Report> buffer{part.begin(), part.end()};
    std::erase_if(car.reports, [&](const auto& each) {
      return buffer.front().at <= each.at && each.at <= buffer.back().at;
    });
    open += check_answer(car) ? 0 : 1;
    const std::size_t half = buffer.size() / 2;  // It is uploaded newest first.
    car.reports.insert(car.reports.end(), buffer.begin() + static_cast<long>(half), buffer.end());
    check_answer(car);
  }
  CHECK(open > seeds / 5);
}

TEST_CASE("distance: the bounds hold for a stale odometer, lost fixes and an erased range") {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    Rentals car{seed};
    const std::span<Rentals::Report> part = car.choose_part();
    for (Rentals::Report& each : part) {
      if (seed % 2 == 0) each.odometer = part.front().odometer;
      each.has_fix = seed % 2 == 0;
    }
    check_answer(car);

    Rentals other{seed};
    const std::span<Rentals::Report> gone = other.choose_part();
    MeasurementTimes erased;
    erased.add({gone.front().at, gone.back().at});
    const bool is_complete = check_answer(other, erased);
    CHECK_FALSE((is_complete && erased.overlaps(other.range.from + 1, other.range.to - 1)));
  }
}

TEST_CASE("distance: the bounds hold for a buffer that is dated by its upload") {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    Rentals car{seed};
    for (Rentals::Report& each : car.reports) each.is_dated = seed % 2 == 0;
    const std::span<Rentals::Report> part = car.choose_part();
    for (std::size_t i = 0; i < part.size(); ++i) {
      part[i].at = part.back().at - (part.size() - 1 - i);
      part[i].is_dated = false;
    }
    check_answer(car);
  }
}

}  // namespace
}  // namespace naru::broker::generated_drives_test
