// test/cluster/raft/planted_fault_test.cpp
//
// Goal: the checkers find every value of Fault. Method: RaftSimulation finds the frequent ones.
// Each rare one has a script that ends in a violation with the fault, and in none without it.

#include <string>

#include <catch2/catch.hpp>

#include "test/cluster/raft/raft_simulation.hpp"
#include "test/cluster/raft/scripted_cluster.hpp"

namespace naru::cluster::raft::planted_fault_test {
namespace {

using testing::ScriptedCluster;

std::string simulate(Fault planted) {
  testing::Coverage coverage;
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    std::string violation = testing::RaftSimulation{seed, planted, coverage}.run();
    if (!violation.empty()) return violation;
  }
  return {};
}

std::string lose_power_after_acknowledging(Fault planted) {
  ScriptedCluster cluster{3, 3, planted};
  cluster.isolate(3);
  cluster.stall_disk(2);
  cluster.commits(1);
  cluster.isolate_only(1);
  cluster.restart(2);
  cluster.elect(3);
  return cluster.history.violation();
}

std::string lose_power_after_voting(Fault planted) {
  ScriptedCluster cluster{3, 3, planted};
  cluster.restart(1);
  cluster.isolate(2);
  cluster.stall_disk(3);
  cluster.elect(1);
  cluster.isolate_only(1);
  cluster.restart(3);
  cluster.elect(2);
  return cluster.history.violation();
}

// Figure 3.7 of the dissertation, on three nodes.
std::string replace_entry_on_majority(Fault planted) {
  ScriptedCluster cluster{3, 3, planted};
  cluster.isolate(1);
  const Index index = cluster.propose(1);
  REQUIRE(cluster.elect(2));
  cluster.isolate_only(2);
  REQUIRE(cluster.elect(1));
  cluster.drops_append = [&](Node, const Append& append) {
    return append.previous.index >= index && !append.entries.empty();
  };
  cluster.run(Millis{500});
  REQUIRE(cluster.group(3).log().synced() == index);
  cluster.drops_append = nullptr;
  cluster.isolate_only(1);
  cluster.elect(2);
  return cluster.history.violation();
}

std::string finish_sync_of_replaced_entry(Fault planted) {
  ScriptedCluster cluster{3, 3, planted};
  cluster.stall_disk(1);
  cluster.stall_disk(2);
  cluster.network.cut(1, 3);
  REQUIRE_FALSE(cluster.commits(1));
  cluster.restart(1);
  cluster.network.heal();
  REQUIRE(cluster.elect(3));
  cluster.isolate(1);
  REQUIRE(cluster.run_until(
      [&] { return cluster.group(2).log().last() == cluster.group(3).log().last(); }));
  cluster.resume_disk(2);
  cluster.step();
  cluster.stall_disk(2);
  cluster.run(Millis{500});
  cluster.restart(2);
  cluster.isolate_only(3);
  cluster.elect(2);
  return cluster.history.violation();
}

// Node 3 misses that node 4 replaces node 2, and could win with the vote of node 2.
void replace_and_erase_second_voter(ScriptedCluster& cluster) {
  cluster.isolate(3);
  REQUIRE(cluster.configures(1, {1, 2, 3}, {4}));
  REQUIRE(cluster.run_until([&] { return cluster.group(1).is_in_sync(4, cluster.now()); }));
  REQUIRE(cluster.configures(1, {1, 2, 3, 4}));
  REQUIRE(cluster.configures(1, {1, 3, 4}));
  cluster.erase(2);
}

std::string ask_removed_replica_for_vote(Fault planted) {
  ScriptedCluster cluster{4, 3, planted};
  replace_and_erase_second_voter(cluster);
  cluster.run(Millis{100});
  cluster.restart(2);
  cluster.isolate_only(1);
  cluster.elect(3);
  return cluster.history.violation();
}

// Node 1 has the longer log, node 2 the higher term, and node 3 is down.
std::string campaign_with_low_term(Fault planted) {
  ScriptedCluster cluster{3, 3, planted};
  cluster.isolate(1);
  cluster.propose(1);
  cluster.group(3).set_rank(10);
  REQUIRE(cluster.run_until([&] { return cluster.group(2).term() > cluster.group(1).term(); }));
  cluster.crash(3);
  cluster.run(Seconds{3});
  cluster.network.heal();
  return cluster.elect(1) ? cluster.history.violation() : "the group does not recover";
}

// Node 1 is paused with its clock. Node 3 helps to depose it, and then loses that knowledge.
std::string follow_deposed_leader_after_restore(Fault planted) {
  ScriptedCluster cluster{3, 3, planted};
  const testing::ModelDisk backup = cluster.replica(3).disk;
  const Instant paused_at = cluster.now();
  cluster.replica(1).frozen_until = Instant::never();
  cluster.isolate(1);
  REQUIRE(cluster.elect(2));
  REQUIRE(cluster.commits(2));
  cluster.isolate_only(2);
  cluster.restore_backup(3, backup);
  cluster.replica(1).frozen_until = {};
  cluster.replica(1).clock_ahead = paused_at - cluster.now();
  REQUIRE(cluster.run_until([&] { return cluster.group(3).leader() == 1; }));
  cluster.commits(1);
  CHECK(cluster.group(3).state().is_restored);
  return cluster.history.violation();
}

using Finder = std::string (*)(Fault);

// Returns null after the last fault. The compiler reports a fault that is missing here.
Finder finder_of(Fault fault) {
  switch (fault) {
    case Fault::none: break;
    case Fault::vote_for_any_log:
    case Fault::commit_unverified:
    case Fault::commit_alone:
    case Fault::trust_restored: return simulate;
    case Fault::ack_before_sync: return lose_power_after_acknowledging;
    case Fault::vote_before_sync: return lose_power_after_voting;
    case Fault::commit_older_term: return replace_entry_on_majority;
    case Fault::count_replaced_sync: return finish_sync_of_replaced_entry;
    case Fault::forget_last_position: return ask_removed_replica_for_vote;
    case Fault::hide_refusing_term: return campaign_with_low_term;
    case Fault::count_restored_ack: return follow_deposed_leader_after_restore;
  }
  return nullptr;
}

}  // namespace

TEST_CASE("raft: every planted fault is found", "[raft]") {
  for (unsigned number = 1; const Finder find = finder_of(static_cast<Fault>(number)); ++number) {
    CAPTURE(number);
    CHECK(find(static_cast<Fault>(number)) != "");
    if (find != simulate) CHECK(find(Fault::none) == "");
  }
}

TEST_CASE("raft: an old snapshot does not lower what a replica votes for", "[raft]") {
  ScriptedCluster cluster{4, 3};
  cluster.replica(1).apply_stalled_until = Instant::never();
  replace_and_erase_second_voter(cluster);
  cluster.drops_append = [](Node to, const Append& append) {
    return to == 2 && !append.entries.empty();
  };
  REQUIRE(cluster.configures(1, {1, 3, 4}, {2}));
  REQUIRE(cluster.run_until([&] { return cluster.group(2).is_complete(); }));
  cluster.run(Millis{100});
  cluster.restart(2);
  REQUIRE(cluster.group(2).log().last() == cluster.group(3).log().last());
  cluster.isolate_only(1);
  cluster.isolate(4);
  CHECK_FALSE(cluster.elect(3));
  CHECK_FALSE(cluster.elect(2));
  CHECK(cluster.history.violation() == "");
}

}  // namespace naru::cluster::raft::planted_fault_test
