// test/broker/session/publish/forwarded_publishes_test.cpp
//
// Goal: of a publish that comes again only those lanes are left that have not got it.

#include "broker/session/publish/forwarded_publishes.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::forwarded_publishes_test {

using cluster::LaneId;
using State = ForwardedPublishes::State;

TEST_CASE("A publish that failed in some lanes comes again to those alone", "[session][cluster]") {
  ForwardedPublishes forwarded;
  const storage::Origin origin{7, 1, 0, 42};
  std::vector<LaneId> lanes{1, 2, 3};
  CHECK(forwarded.meet(origin, lanes) == State::wanted);
  forwarded.begin(origin, lanes);
  CHECK(forwarded.meet(origin, lanes) == State::under_way);
  forwarded.end_in_part(origin, [](LaneId lane) { return lane == 2; });
  CHECK(forwarded.meet(origin, lanes) == State::wanted);
  CHECK(lanes == std::vector<LaneId>{2});
  forwarded.begin(origin, lanes);
  forwarded.end(origin);
  lanes = {1, 2, 3};
  CHECK(forwarded.meet(origin, lanes) == State::stored);
}

TEST_CASE("Connected clients get what another node sends once", "[session][cluster]") {
  ForwardedPublishes forwarded;
  CHECK(forwarded.goes_live({7, 1, 0, 42}));
  CHECK_FALSE(forwarded.goes_live({7, 1, 0, 42}));
  CHECK(forwarded.goes_live({7, 1, 0, 43}));
}

}  // namespace naru::broker::forwarded_publishes_test
