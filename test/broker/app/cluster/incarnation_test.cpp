#include "broker/app/cluster/incarnation.hpp"

#include <catch2/catch.hpp>

#include "storage/base/rng.hpp"

namespace naru::broker::incarnation_test {
namespace {

constexpr WallMillis some_time = 1'800'000'000'250;

TEST_CASE("incarnations rise through quick restarts and restores") {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    Rng rng{seed};
    WallMillis now = some_time;
    std::uint32_t last = 0;
    std::uint32_t backup = 0;
    for (int start = 0; start < 300; ++start) {
      const bool is_restored = start > 100 && rng.chance(0.2);
      const Incarnation next = choose_incarnation(is_restored ? backup : last, is_restored, now);
      CAPTURE(seed, start);
      REQUIRE(next.number > last);
      REQUIRE(next.wait <= Seconds{1});
      last = next.number;
      if (rng.chance(0.05)) backup = last;
      now += static_cast<WallMillis>(next.wait.count()) + rng.below(rng.chance(0.9) ? 50 : 3'000);
    }
  }
}

TEST_CASE("a restart does not wait for its incarnation") {
  const Incarnation first = choose_incarnation(0, false, some_time);
  CHECK(first.wait == Millis{0});
  CHECK(choose_incarnation(first.number, false, some_time).wait == Millis{0});
}

TEST_CASE("a clock that was set back neither lowers the incarnation nor delays the start") {
  const Incarnation first = choose_incarnation(0, false, some_time);
  const Incarnation second = choose_incarnation(first.number, false, 0);
  CHECK(second.number == first.number + 1);
  CHECK(second.wait == Millis{0});
}

}  // namespace
}  // namespace naru::broker::incarnation_test
