// test/broker/api/call/drain_facts_test.cpp
//
// Goal: drained members are a warning only if a majority depends on them.

#include "broker/api/call/drain_facts.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::drain_facts_test {
namespace {

using Numbers = std::vector<cluster::MemberNumber>;

// Five members, of which the first is this node, and one group on the first three.
struct FiveMembers {
  FiveMembers() {
    for (std::uint16_t number = 1; number <= 5; ++number) {
      members.emplace_back().number = number;
      status.reached.push_back(number);
    }
    members[0].state = "self";
    status.has_majority = true;
    status.roles.resize(5);
    status.groups.push_back({3, {1, 2, 3}, {1, 2, 3}, true});
  }

  std::vector<MemberFacts> members;
  ReplicationStatus status;
};

}  // namespace

TEST_CASE_METHOD(FiveMembers, "Drained members are needed only for a majority", "[api]") {
  status.is_draining = status.roles[3].is_draining = true;
  CHECK(drained_members(status, members) == Numbers{1, 4});
  CHECK(drain_warning(status, members).empty());
  status.roles[1].is_draining = true;
  CHECK(needed_drained_members(status, members) == Numbers{1, 2});
  CHECK_THAT(drain_warning(status, members), Catch::Contains("at the same time"));
  status.reached = {1, 3, 4, 5};
  CHECK(needed_drained_members(status, members) == Numbers{1});
  CHECK_THAT(drain_warning(status, members), Catch::Contains("must not be stopped, or"));
}

TEST_CASE_METHOD(FiveMembers, "An unreachable voter is not a replica that catches up", "[api]") {
  CHECK_FALSE(awaits_only_replicas(status, 1));
  status.groups[0].in_sync = {3};
  CHECK(awaits_only_replicas(status, 1));
  status.reached = {1, 3, 4, 5};
  CHECK_FALSE(awaits_only_replicas(status, 1));
}

}  // namespace naru::broker::drain_facts_test
