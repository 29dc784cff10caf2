// test/broker/fleet/device/late_uploads_test.cpp
#include "broker/fleet/device/late_uploads.hpp"

#include <catch2/catch.hpp>

#include "storage/base/rng.hpp"

namespace naru::broker::late_uploads_test {
namespace {

constexpr WallMillis start = 1'767'225'600'000, minute = 60'000, day = 1'440 * minute;

TEST_CASE("late uploads: each report stays within a period that reaches its time") {
  Rng rng{1};
  LateUploads uploads;
  std::vector<std::pair<WallMillis, WallMillis>> reports;
  for (WallMillis now = start; reports.size() < 300; now += rng.below(day / 4)) {
    reports.emplace_back(now - 11 * minute - rng.below(rng.chance(0.1) ? 30 * day : day), now);
    uploads.note(reports.back().first, now);
    CHECK_FALSE(uploads.note(reports.back().first, now));
  }
  CHECK(uploads.reaching(INT64_MAX).size() <= LateUploads::periods_max);
  for (const auto& [measured_at, received_at] : reports) {
    CHECK(std::ranges::any_of(uploads.reaching(measured_at), [&](const auto& period) {
      return period.from <= received_at && received_at <= period.to;
    }));
  }
}

TEST_CASE("late uploads: a month of reports from a slow clock costs a search only the delay") {
  LateUploads uploads;
  for (WallMillis now = start; now < start + 30 * day; now += minute)
    uploads.note(now - 60 * minute, now);
  const std::vector<LateUploads::Period> periods = uploads.reaching(start + day);
  REQUIRE(periods.size() == 1);
  CHECK(periods[0].to <= start + day + 120 * minute);
}

}  // namespace
}  // namespace naru::broker::late_uploads_test
