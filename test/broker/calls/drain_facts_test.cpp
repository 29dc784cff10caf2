// test/broker/calls/drain_facts_test.cpp
//
// Goal: drained members are a warning only if a majority depends on them.

#include "broker/calls/drain_facts.hpp"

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

  void drain_self() { status.is_draining = status.roles[0].is_draining = true; }
  std::optional<StopObstacle> find_obstacle() const {
    return find_stop_obstacle(status, members, 1);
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

TEST_CASE_METHOD(FiveMembers, "Only a drained voter of the same group blocks a drain", "[api]") {
  drain_self();
  status.roles[3].is_draining = true;
  CHECK_FALSE(find_obstacle());
  status.roles[1].is_draining = true;
  CHECK(list_stop_conflicts(status, members, 1) == Numbers{2});
  CHECK_THAT(find_obstacle().value().explanation, Catch::StartsWith("node 2 "));
  status.groups[0] = {3, {1, 2, 3, 4, 5}, {1, 2, 3, 4, 5}, true};
  status.roles[3].is_draining = false;
  CHECK_FALSE(find_obstacle());
  status.reached = {1, 2, 3, 4};  // A drained and an unreachable voter count together.
  CHECK(find_obstacle());
}

TEST_CASE_METHOD(FiveMembers, "A drain is not safe before the cluster log has it", "[api]") {
  status.is_draining = true;
  CHECK(find_obstacle().value().is_catching_up);
  drain_self();
  CHECK_FALSE(find_obstacle());
}

TEST_CASE_METHOD(FiveMembers, "A lost majority is explained by its cause", "[api]") {
  drain_self();
  status.reached = {1, 3, 4, 5};
  CHECK(find_obstacle().value().failure == "1 lanes would lose their majority without this node");
  CHECK_THAT(find_obstacle().value().explanation, Catch::Contains("start node 2 "));
  status.groups[0] = {3, {1, 3}, {1, 3}, true};
  CHECK_THAT(find_obstacle().value().explanation, Catch::Contains("add a node"));
}

TEST_CASE_METHOD(FiveMembers, "A lane is handed over only to an undrained replica", "[api]") {
  status.may_lead = {2, 4};
  CHECK_FALSE(can_hand_over_lane(status, 1));
  status.groups[0].leader = 1;
  CHECK(can_hand_over_lane(status, 1));
  status.may_lead = {4};
  CHECK_FALSE(can_hand_over_lane(status, 1));
}

}  // namespace naru::broker::drain_facts_test
