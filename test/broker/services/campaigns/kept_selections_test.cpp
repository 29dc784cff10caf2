// test/broker/services/campaigns/kept_selections_test.cpp
//
// Goal: the selections of dry runs stay within their bounds of time, number and size.

#include "broker/services/campaigns/kept_selections.hpp"

#include <catch2/catch.hpp>

namespace naru::broker {
namespace {

const Instant start{};

TEST_CASE("a selection is kept until its lifetime ends", "[api]") {
  KeptSelections kept;
  const std::vector<Bytes> devices{"car-1", "car 2"};
  kept.keep("a", devices, start);
  kept.keep("b", {}, start);
  kept.keep("a", devices, start + Seconds{1});
  CHECK(kept.find("b") == std::vector<Bytes>{});
  kept.expire(start + KeptSelections::lifetime);
  CHECK(kept.find("a") == devices);
  CHECK_FALSE(kept.find("b"));
}

TEST_CASE("the oldest selection makes room for a new one", "[api]") {
  KeptSelections kept;
  for (std::size_t i = 0; i <= KeptSelections::count_max; ++i)
    kept.keep(std::to_string(i), {"car"}, start);
  CHECK_FALSE(kept.find("0"));
  kept.keep("too large", {Bytes(KeptSelections::bytes_max, 'x')}, start);
  CHECK_FALSE(kept.find("too large"));
  CHECK(kept.find("1"));
  kept.keep("largest", {Bytes(KeptSelections::bytes_max - 1, 'x')}, start);
  CHECK(kept.find("largest").has_value());
  CHECK_FALSE(kept.find(std::to_string(KeptSelections::count_max)));
}

}  // namespace
}  // namespace naru::broker
