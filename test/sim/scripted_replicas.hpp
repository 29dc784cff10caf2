// test/sim/scripted_replicas.hpp
//
// ScriptedReplicas is a simulated cluster of three replicated nodes whose only faults are those of
// the test.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "test/sim/cluster_simulation.hpp"

namespace naru::test {

class ScriptedReplicas {
 public:
  using MemberNumber = broker::MemberNumber;

  explicit ScriptedReplicas(std::size_t clients, broker::PlantedFault planted = {})
      : run_({.seed = 2,
              .clients = clients,
              .nodes = 3,
              .is_replicated = true,
              .is_scripted = true,
              .planted = planted}) {
    pass(Seconds{4});
    // With a small log, a follower that links late needs a snapshot of most lanes, in tiny chunks.
    for (int i = 0; i < 40 && !run_.missing_replicas().empty(); ++i) pass(Seconds{1});
    REQUIRE(run_.missing_replicas().empty());
  }

  Instant now() const { return run_.now(); }
  // Returns null while the node is down.
  SimNode* node(MemberNumber number) { return member(number).node.get(); }
  void pass(Duration time) {
    for (const Instant end = run_.now() + time; run_.now() < end;) run_.step();
  }
  void stall_disk(MemberNumber node, Duration time) {
    member(node).disk_stalled_until = run_.now() + time;
  }
  void slow_down_disk(MemberNumber node, Duration sync_delay, Duration time) {
    member(node).sync_delay = sync_delay;
    member(node).disk_slow_until = run_.now() + time;
  }
  void slow_down_link(MemberNumber from, MemberNumber to, Duration time) {
    run_.network().slow_down(from, to, run_.now() + time);
  }
  void stall_link(MemberNumber from, MemberNumber to, Duration time) {
    run_.network().stall(from, to, run_.now() + time);
  }
  void isolate(MemberNumber node, Duration time) {
    for (MemberNumber other = 1; other <= 3; ++other) {
      if (other == node) continue;
      stall_link(node, other, time);
      stall_link(other, node, time);
    }
  }
  void kill(MemberNumber node, Duration time) {
    run_.crash(member(node));
    member(node).down_until = run_.now() + time;
  }
  // The first call takes a backup, and the second restores it.
  void back_up_or_restore(MemberNumber node) {
    run_.back_up_or_restore(member(node));
    member(node).down_until = run_.now();
  }

  // Returns how many lanes `leader` leads in the view of `node`. Leader 0 means none.
  std::ptrdiff_t led_by(MemberNumber leader, MemberNumber node) {
    return std::ranges::count(member(node).node->shard(0).settings().cluster.homes, leader);
  }
  broker::ReplicationStatus status_on(MemberNumber node) {
    return member(node).node->replication()->core().status();
  }
  std::size_t replicas_on(MemberNumber node) {
    std::size_t count = 0;
    for (broker::LaneId lane = 0; lane < cluster::lane_count; ++lane) {
      if (member(node).node->replication()->core().replica_of(lane) != nullptr) ++count;
    }
    return count;
  }
  // Ends all faults, and returns what the checkers have found.
  std::vector<std::string> finish() { return run_.finish().failures; }

 private:
  ClusterSimulation::Member& member(MemberNumber node) { return run_.member_at(node); }

  ClusterSimulation run_;
};

}  // namespace naru::test
