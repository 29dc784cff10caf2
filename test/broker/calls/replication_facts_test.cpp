// test/broker/calls/replication_facts_test.cpp

#include "broker/calls/replication_facts.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::replication_facts_test {

TEST_CASE("Replicas that lack a suspect member are degraded, not rebalancing", "[api]") {
  std::vector<MemberFacts> members(3);
  for (MemberFacts& each : members) {
    each.state = "alive";
    each.linked = true;
  }
  ReplicationStatus status;
  status.has_majority = true;
  status.groups.resize(cluster::lane_count);
  CHECK(cluster_state(members, status, false) == "rebalancing");
  members[1].state = GENERATE("suspect", "dead");
  CHECK(cluster_state(members, status, false) == "degraded");
}

TEST_CASE("A cluster is healthy only when nothing has yet to move", "[api]") {
  std::vector<MemberFacts> members(3);
  for (MemberFacts& each : members) each.linked = true;
  ReplicationStatus status;
  status.has_majority = status.are_roles_known = true;
  status.may_lead = {1, 2, 3};
  status.groups.assign(cluster::group_count, {1, {1, 2, 3}, {1, 2, 3}, true});
  CHECK(cluster_state(members, status, false) == "healthy");
  CHECK(cluster_state(members, std::nullopt, false) == "healthy");
  CHECK(cluster_state(members, std::nullopt, true) == "rebalancing");

  SECTION("a handover") { status.awaits_handover = true; }
  SECTION("a member's zone") { status.are_roles_known = false; }
  SECTION("a replica of the cluster log") { status.groups.back().is_complete = false; }
  SECTION("a member's subscriptions") { members[0].details.is_paused = true; }
  CHECK(cluster_state(members, status, false) == "rebalancing");
}

}  // namespace naru::broker::replication_facts_test
