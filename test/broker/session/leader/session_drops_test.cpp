// test/broker/session/leader/session_drops_test.cpp
//
// Goal: the table stays bounded, and says when it is incomplete.
// Method: drops for one session more than the limit.

#include "broker/session/leader/session_drops.hpp"

#include <catch2/catch.hpp>

namespace naru::broker {

TEST_CASE("the table of drops is bounded, and reports that it has discarded counts", "[session]") {
  constexpr std::uint64_t limit = SessionDrops::sessions_max;
  SessionDrops drops;
  for (std::uint64_t each = 1; each <= limit; ++each) drops.add(each, DropCause::expired, 1);
  drops.add(limit, DropCause::queue_full, 2);
  CHECK_FALSE(drops.has_overflowed());
  CHECK(drops.of(limit).last_at == 2);

  drops.add(limit + 1, DropCause::expired, 3);
  CHECK(drops.has_overflowed());
  CHECK(drops.of(limit + 1).expired == 1);
  std::uint64_t kept = 0;
  for (std::uint64_t each = 1; each <= limit + 1; ++each) kept += drops.of(each).expired;
  CHECK(kept == limit);
}

}  // namespace naru::broker
