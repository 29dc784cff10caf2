// test/broker/calls/member_names_test.cpp
//
// Goal: a new cluster is not green before its names are recorded, and not red for ever without.

#include "broker/calls/member_names.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::member_names_test {
namespace {

TEST_CASE("The status waits ten seconds for a member's name", "[api]") {
  std::vector<MemberFacts> members(2);
  members[0].details.name = "pod-0";
  CHECK(are_names_pending(members, Seconds{0}));
  CHECK(are_names_pending(members, Seconds{10}));
  CHECK_FALSE(are_names_pending(members, Seconds{11}));
  members[1].details.name = "pod-1";
  CHECK_FALSE(are_names_pending(members, Seconds{0}));
}

}  // namespace
}  // namespace naru::broker::member_names_test
