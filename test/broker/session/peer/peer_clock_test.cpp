// test/broker/session/peer/peer_clock_test.cpp
//
// Goal: what was held up on its way does not count as newer than it is. Method: two clocks that are
// apart and drift, and words that take long.

#include "broker/session/peer/peer_clock.hpp"

#include <catch2/catch.hpp>

#include "storage/base/rng.hpp"

namespace naru::broker::peer_clock_test {

TEST_CASE("The quickest word says how far two clocks are apart", "[cluster]") {
  const StoreMillis ours = GENERATE(as<StoreMillis>{}, 5, 1'000'000);  // When theirs is 100'000.
  const auto here = [&](StoreMillis theirs) { return ours + theirs - 100'000; };
  PeerClock clock;
  CHECK(clock.when(100'000, here(100'003)) == here(100'003));  // Nobody knows better yet.
  CHECK(clock.when(100'500, here(100'501)) == here(100'501));
  CHECK(clock.when(100'600, here(104'600)) == here(100'600) + 1 + 4);  // Four seconds of drift.
  CHECK(clock.when(104'700, here(104'700)) == here(104'700));
}

TEST_CASE("Clocks that drift apart are followed, however long that goes on", "[cluster]") {
  const int drift = GENERATE(-1, 0, 1);  // Milliseconds in two seconds.
  Rng rng{7};
  PeerClock clock;
  std::int64_t apart = 1'000'000;
  for (StoreMillis at = 1'000; at < 10'000'000; at += 2'000, apart += drift) {
    const StoreMillis sent = at + static_cast<StoreMillis>(apart);
    const StoreMillis late = rng.below(10) == 0 ? rng.below(1'000) : 1;
    const StoreMillis told = clock.when(at, sent + late);
    REQUIRE(told >= sent);
    REQUIRE(told <= sent + 50);
  }
}

}  // namespace naru::broker::peer_clock_test
