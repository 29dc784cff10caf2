// test/broker/api/call/replication_facts_test.cpp

#include "broker/api/call/replication_facts.hpp"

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
  CHECK(cluster_state(members, status) == "rebalancing");
  members[1].state = GENERATE("suspect", "dead");
  CHECK(cluster_state(members, status) == "degraded");
}

}  // namespace naru::broker::replication_facts_test
