// test/broker/app/store/disk_forecast_test.cpp
#include "broker/app/store/disk_forecast.hpp"

#include <algorithm>
#include <functional>

#include <catch2/catch.hpp>

namespace naru::broker::disk_forecast_test {

constexpr std::int64_t megabyte = 1'000'000, hour = 3600;
using Curve = std::function<std::int64_t(std::int64_t second)>;

// Returns the first forecast for a disk with 1,000 MB of headroom, and the true time left then.
std::optional<std::pair<std::int64_t, std::int64_t>> first_forecast(const Curve& on_disk,
                                                                    const Curve& live) {
  constexpr std::int64_t headroom = 1000 * megabyte;
  DiskForecast forecast;
  for (std::int64_t second = 0; second < 48 * hour; ++second) {
    forecast.add(headroom - on_disk(second), live(second), Instant{Seconds{100 + second}});
    if (!forecast.time_left()) continue;
    std::int64_t full = second;
    while (full < 1000 * hour && on_disk(full) < headroom) ++full;
    return std::pair{forecast.time_left()->count(), full - second};
  }
  return std::nullopt;
}

TEST_CASE("DiskForecast warns of steady growth early, at any rate", "[disk]") {
  const std::int64_t lasts = GENERATE(100, hour, 24 * hour, 200 * hour);
  const Curve steady = [lasts](std::int64_t second) { return second * 1000 * megabyte / lasts; };
  const auto found = first_forecast(steady, steady);
  REQUIRE(found);
  CHECK(found->second > lasts / 2);
  CHECK(std::abs(found->first - found->second) <= lasts / 50);
}

TEST_CASE("DiskForecast sees growth behind the rise and fall of logs", "[disk]") {
  const Curve live = [](std::int64_t second) { return second * 10'000; };
  const Curve on_disk = [&](std::int64_t second) { return live(second) + second % 300 * 200'000; };
  const auto found = first_forecast(on_disk, live);
  REQUIRE(found);
  CHECK(found->second > 12 * hour);
}

TEST_CASE("DiskForecast ignores a burst", "[disk]") {
  const std::int64_t start = GENERATE(range(1000, 1006));
  const Curve burst = [start](std::int64_t second) {
    return std::clamp<std::int64_t>(second - start, 0, 10) * 80 * megabyte;
  };
  CHECK_FALSE(first_forecast(burst, burst));
}

TEST_CASE("DiskForecast ignores the deleted records of a stream at its retention", "[disk]") {
  const Curve garbage = [](std::int64_t second) { return second % 900 * megabyte; };
  CHECK_FALSE(first_forecast(garbage, [](std::int64_t second) { return second % 7 * megabyte; }));
}

}  // namespace naru::broker::disk_forecast_test
