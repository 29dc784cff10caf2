// test/cluster/raft/raft_simulation.hpp
//
// RaftSimulation runs one group on 3 to 5 nodes under random load and faults, all drawn from a
// seed. Then the faults stop, and the group must commit an entry that every member applies.
#pragma once

#include <string>
#include <vector>

#include "test/cluster/raft/model_cluster.hpp"

namespace naru::cluster::raft::testing {

// What has happened in some runs, to show that they reach the rare paths.
struct Coverage {
  std::size_t commits = 0;
  std::size_t snapshots = 0;
  std::size_t configurations = 0;
  std::size_t transfers = 0;
  std::size_t erasures = 0;
  std::size_t restores = 0;
};

class RaftSimulation {
 public:
  RaftSimulation(std::uint64_t seed, Fault planted, Coverage& coverage)
      : rng_(seed),
        coverage_(coverage),
        voters_min_(rng_.chance(0.6) ? 3 : 1),
        cluster_(make_cluster(planted)),
        backups_(cluster_.size()) {
    cluster_.sync_time_max = Millis{pick({0, 40, 150})};
    for (Node node = 1; node <= cluster_.size(); ++node) backups_[node - 1U] = disk(node);
    if (rng_.chance(0.4)) return;  // Ordered links, which lose messages only when they break.
    cluster_.network.loss = pick({0.0, 0.02, 0.15});
    cluster_.network.duplication = pick({0.0, 0.05});
    cluster_.network.delay = pick({0.02, 0.2});
  }

  // Returns the first violation, or an empty string.
  std::string run() {
    const double fault_rate = pick({0.02, 0.06, 0.15});
    const double proposal_rate = pick({0.02, 0.3});
    for (int step = 0; step < 1'000 && cluster_.history.violation().empty(); ++step) {
      if (rng_.chance(fault_rate)) inject_fault(any_node());
      if (rng_.chance(0.03)) cluster_.network.heal();
      if (rng_.chance(0.2)) cluster_.start(any_node());
      for (Node node = 1; node <= cluster_.size(); ++node) {
        if (!cluster_.is_up(node)) continue;
        if (cluster_.group(node).accepts_proposals()) lead(node, proposal_rate);
        if (rng_.chance(0.03)) maintain(node);
      }
      cluster_.step();
    }
    if (!recovers()) cluster_.history.fail("the group does not recover");
    coverage_.commits += static_cast<std::size_t>(cluster_.history.commit());
    coverage_.snapshots += cluster_.snapshots_installed;
    coverage_.configurations += cluster_.history.configurations().size();
    return cluster_.history.violation();
  }

 private:
  template <class T>
  T pick(std::initializer_list<T> choices) {
    return choices.begin()[rng_.below(choices.size())];
  }
  Node any_node() { return static_cast<Node>(1 + rng_.below(cluster_.size())); }
  Instant soon() { return cluster_.now() + Millis{rng_.below(2'000)}; }
  const ModelDisk& disk(Node node) { return cluster_.replica(node).disk; }

  ModelCluster make_cluster(Fault planted) {
    Settings settings;
    settings.election_timeout = Millis{600};
    // Not in bytes, so that a seed runs alike on every machine.
    settings.append_bytes = pick({1U, 3U, 50U}) * (sizeof(Entry) + 8);
    settings.window_bytes = 4 * settings.append_bytes;
    settings.planted = planted;
    const auto nodes = static_cast<Node>(3 + rng_.below(3));
    const auto voters = static_cast<Node>(voters_min_ + rng_.below(nodes - voters_min_ + 1));
    return {nodes, voters, settings, rng_.next()};
  }

  void inject_fault(Node node) {
    if (const Node leader = cluster_.leader(); leader != 0 && rng_.chance(0.3)) node = leader;
    Replica& replica = cluster_.replica(node);
    switch (rng_.below(10)) {
      case 0: return cluster_.network.cut(node, any_node());
      case 1: return cluster_.isolate(node);
      case 2: return crash(node);
      case 3: crash(node); return cluster_.start(node);
      case 4: replica.frozen_until = soon(); return;
      case 5: replica.disk_stalled_until = soon(); return;
      case 6: replica.apply_stalled_until = soon(); return;
      case 7: replica.clock_ahead += Millis{rng_.below(3'000)}; return;
      case 8: return break_links(node);
      default: return restore_backup(node);
    }
  }

  void crash(Node node) {
    // A save can reach the disk without the replica learning of it.
    if (rng_.chance(0.3)) cluster_.replica(node).disk.sync();
    cluster_.crash(node);
    if (rng_.chance(0.5)) break_links(node);
  }

  void break_links(Node node) {
    cluster_.network.lose_messages_to(node);
    for (Node other = 1; other <= cluster_.size(); ++other) {
      if (cluster_.is_up(other)) cluster_.group(other).suspect(node, cluster_.clock(other));
    }
  }

  // Only one replica at a time has lost writes. See State::is_restored for the number of voters.
  void restore_backup(Node node) {
    if (voters_min_ < 3) return;
    if (restored_ != 0 && restored_ != node && disk(restored_).read().state.is_restored) return;
    restored_ = node;
    cluster_.restore_backup(node, backups_[node - 1U]);
    ++coverage_.restores;
  }

  void lead(Node node, double proposal_rate) {
    Group& group = cluster_.group(node);
    if (rng_.chance(proposal_rate)) cluster_.propose(node);
    if (rng_.chance(0.05)) change_configuration(node, any_node());
    if (!rng_.chance(0.005)) return;
    group.transfer(any_node(), cluster_.clock(node));
    if (!group.accepts_proposals()) ++coverage_.transfers;
  }

  void change_configuration(Node leader, Node node) {
    Group& group = cluster_.group(leader);
    Configuration next = group.log().configuration();
    if (next.is_voter(node)) {
      if (next.voters.size() == voters_min_ || rng_.chance(0.5)) return;
      std::erase(next.voters, node);
      if (rng_.chance(0.3)) next.learners.push_back(node);
    } else if (next.is_learner(node)) {
      const auto follower = std::ranges::find(group.followers(), node, &FollowerProgress::node);
      const bool is_ready =
          group.is_in_sync(node, cluster_.clock(leader)) && follower->match() >= next.index;
      if (!is_ready && rng_.chance(0.9)) return;
      std::erase(next.learners, node);
      if (is_ready) next.voters.push_back(node);
    } else {
      next.learners.push_back(node);
    }
    group.change_configuration(std::move(next), cluster_.clock(leader));
  }

  void maintain(Node node) {
    Group& group = cluster_.group(node);
    switch (rng_.below(6)) {
      case 0: return cluster_.compact(node, group.replicated());
      case 1: return cluster_.compact(node, group.commit());
      case 2: cluster_.replica(node).saves_whole_state = true; return;
      case 3: backups_[node - 1U] = disk(node); return;
      case 4: return group.set_rank(static_cast<unsigned>(rng_.below(3)));
      default: return erase_if_removed(node);
    }
  }

  // The node learns of a committed configuration, which need not be the newest.
  void erase_if_removed(Node node) {
    const std::vector<Configuration>& committed = cluster_.history.configurations();
    const Index own = cluster_.group(node).log().configuration().index;
    const auto removes = [&](const auto& each) { return each.index > own && !each.contains(node); };
    if (std::ranges::none_of(committed, removes)) return;
    if (cluster_.group(node).is_complete()) ++coverage_.erasures;
    cluster_.erase(node);
  }

  bool recovers() {
    ModelNetwork& network = cluster_.network;
    network.heal();
    network.loss = network.duplication = network.delay = 0;
    for (Node node = 1; node <= cluster_.size(); ++node) cluster_.start(node);
    Position proposed;
    return cluster_.run_until([&] {
      const Node leader = cluster_.leader();
      if (leader == 0 || !cluster_.group(leader).accepts_proposals()) return false;
      const Group& group = cluster_.group(leader);
      if (proposed.term != group.term()) proposed = {group.term(), cluster_.propose(leader)};
      for (Node node = 1; node <= cluster_.size(); ++node) {
        const bool is_current = cluster_.replica(node).machine.applied >= proposed.index &&
                                !cluster_.group(node).state().is_restored;
        if (!is_current && group.log().configuration().contains(node)) return false;
      }
      return true;
    });
  }

  Rng rng_;
  Coverage& coverage_;
  std::size_t voters_min_;
  ModelCluster cluster_;
  std::vector<ModelDisk> backups_;
  Node restored_ = 0;  // The node that was restored last.
};

}  // namespace naru::cluster::raft::testing
