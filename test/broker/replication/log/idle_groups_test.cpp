// test/broker/replication/log/idle_groups_test.cpp
//
// Goal: an idle node visits its groups less often, and still notices each deadline at once.
// Method: the test ticks a ReplicaSet whose only group with a copy has followers that rest.
#include <algorithm>

#include "test/broker/replication/replica_rig.hpp"

namespace naru::broker::idle_groups_test {

TEST_CASE("An idle leader whose followers fall silent steps down in time", "[replication]") {
  replica_rig::Leader rig;
  rig.commit(1);
  const raft::Group& group = rig.replicas[1].group;
  rig.replicas.on_rests(1, {{{1, group.log().last()}}}, rig.host.time);
  std::vector<GroupId> touched;
  while (group.role() == raft::Group::Role::leader) {
    rig.host.time = rig.host.time + Millis{100};
    REQUIRE(rig.host.time.since_start <= rig.settings.raft.election_timeout);
    rig.replicas.tick(false);
    touched = rig.replicas.flush();
  }
  CHECK(std::ranges::count(touched, 1) == 1);  // Leadership learns of it in the same tick.
}

}  // namespace naru::broker::idle_groups_test
