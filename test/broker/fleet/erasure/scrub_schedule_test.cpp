// test/broker/fleet/erasure/scrub_schedule_test.cpp
#include "broker/fleet/erasure/scrub_schedule.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::scrub_schedule_test {

using Due = ScrubSchedule::Due;

Instant at(int seconds) { return Instant{Seconds{seconds}}; }

TEST_CASE("A scrub waits until the erasures pause, for at most 30 ticks", "[erasure]") {
  ScrubSchedule schedule{at(0), false};
  CHECK(schedule.tick(at(1), 1, false) == Due::no);
  CHECK(schedule.tick(at(2), 1, true) == Due::no);
  CHECK(schedule.tick(at(3), 1, false) == Due::for_erasures);
  schedule.on_scrubbed(at(3), {});
  for (unsigned serial = 2; serial < 32; ++serial)
    CHECK(schedule.tick(at(4), serial, false) == Due::no);
  CHECK(schedule.tick(at(4), 32, false) == Due::for_erasures);
}

TEST_CASE("A scrub is followed by ten times its time, up to an hour", "[erasure]") {
  ScrubSchedule schedule{at(0), false};
  const auto pause = GENERATE(std::pair{120, 1'200}, std::pair{1'000, 3'600});
  schedule.on_scrubbed(at(0), Seconds{pause.first});
  CHECK(schedule.tick(at(pause.second - 1), 1, false) == Due::no);
  CHECK(schedule.tick(at(pause.second), 1, false) == Due::for_erasures);
}

TEST_CASE("A member without lanes scrubs after a minute, and then hourly", "[erasure]") {
  ScrubSchedule schedule{at(0), true};
  CHECK(schedule.tick(at(59), 0, false) == Due::no);
  CHECK(schedule.tick(at(60), 0, false) == Due::if_without_lanes);
  CHECK(schedule.tick(at(3'659), 0, false) == Due::no);
  CHECK(schedule.tick(at(3'660), 0, false) == Due::if_without_lanes);
  CHECK(ScrubSchedule{at(0), false}.tick(at(9'000), 0, false) == Due::no);
}

}  // namespace naru::broker::scrub_schedule_test
