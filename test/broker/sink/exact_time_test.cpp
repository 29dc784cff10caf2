// Tests that a time keeps the digits that a double would lose.

#include "broker/sink/exact_time.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::exact_time_test {

TEST_CASE("A computed integer time keeps its nanoseconds", "[sink]") {
  const auto time = exact_time_of(Value::of(std::int64_t{1'795'338'000'000'000'001}), {});
  REQUIRE(time);
  CHECK(time->millis == 1'795'338'000'000);
  CHECK(time->nanos == 1);
}

}  // namespace naru::broker::exact_time_test
