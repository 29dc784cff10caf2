// test/broker/fleet/erasure/erased_ranges_test.cpp
#include "broker/fleet/lane/erased_ranges.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::erased_ranges_test {

TEST_CASE("Many erased ranges never make the time between them exact", "[erasure]") {
  MeasurementTimes erased;
  for (WallMillis day = 1; day <= 200; ++day) {
    const WallMillis from = (day * 37 % 211) * 100;  // In no order.
    add_erased_range(erased, {from, from + 10});
    for (const MeasurementTimes::Span& each : exact_erased_ranges(erased))
      REQUIRE(each.to - each.from == 10);
  }
  for (WallMillis day = 1; day <= 200; ++day)
    CHECK(erased.overlaps((day * 37 % 211) * 100, (day * 37 % 211) * 100));
  add_erased_range(erased, {30'000, 30'010});
  CHECK(std::ranges::contains(exact_erased_ranges(erased), WallMillis{30'000},
                              &MeasurementTimes::Span::from));
}

}  // namespace naru::broker::erased_ranges_test
