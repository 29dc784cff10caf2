// test/cluster/raft/model_cluster.hpp
//
// ModelCluster runs the replicas of one group in virtual time, and does the caller's part: it
// sends, saves, applies and copies snapshots. History checks a replica after each of its inputs.
// Faults come from outside, from a script or from RaftSimulation.
#pragma once

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "test/cluster/raft/history.hpp"
#include "test/cluster/raft/model_disk.hpp"
#include "test/cluster/raft/model_network.hpp"

namespace naru::cluster::raft::testing {

struct Replica {
  Settings settings;
  std::unique_ptr<Group> group;  // Null while the node is down.
  ModelDisk disk;
  Machine machine;
  unsigned starts = 0;
  Index checked = 0;  // The commit index that History has seen.
  Duration clock_ahead{};
  Instant tick_at;
  Instant sync_at;  // Of the save in progress.
  Instant frozen_until;
  Instant disk_stalled_until;
  Instant apply_stalled_until;
  bool saves_whole_state = false;  // Set to add the state to the next save.
  std::uint64_t receiving = 0;     // The id of the snapshot that it has accepted.
};

class ModelCluster {
 public:
  static constexpr Millis step_time{20};

  ModelNetwork network;
  History history;
  Duration sync_time_max{};
  std::size_t snapshots_installed = 0;

  // The nodes are numbered from 1. The first `voters` of them found the group.
  ModelCluster(Node nodes, Node voters, const Settings& settings = {}, std::uint64_t seed = 1)
      : network(Rng{~seed}), rng_(seed), replicas_(nodes) {
    State state{History::origin.term, 0, false, true, History::origin, {1, {}, {}}};
    for (Node node = 1; node <= voters; ++node) state.configuration.voters.push_back(node);
    for (Node node = 1; node <= nodes; ++node) {
      Replica& each = replica(node);
      each.settings = settings;
      each.settings.self = node;
      if (node <= voters) each.disk.write({state, 0, {}}, {state.base.index, 0}, state.base);
      each.disk.sync();
      start(node);
    }
  }

  Node size() const { return static_cast<Node>(replicas_.size()); }
  Replica& replica(Node node) { return replicas_.at(node - 1U); }
  bool is_up(Node node) { return replica(node).group != nullptr; }
  Group& group(Node node) { return *replica(node).group; }  // REQUIRES: is_up(node).
  bool leads(Node node) { return is_up(node) && group(node).role() == Group::Role::leader; }
  Instant now() const { return now_; }
  Instant clock(Node node) { return now_ + replica(node).clock_ahead; }

  // Returns the leader with the highest term, or 0.
  Node leader() {
    Node found = 0;
    for (Node node = 1; node <= size(); ++node) {
      if (leads(node) && (found == 0 || group(node).term() > group(found).term())) found = node;
    }
    return found;
  }

  void start(Node node) {
    Replica& each = replica(node);
    if (each.group) return;
    each.group = std::make_unique<Group>(each.settings, each.disk.read(), rng_.fork(), clock(node));
    if (each.group->log().last() != each.disk.last()) history.fail("a start changes the log");
    each.machine = each.disk.machine();
    each.checked = 0;
    each.receiving = 0;
    ++each.starts;
  }

  void crash(Node node) {
    replica(node).group.reset();
    replica(node).disk.lose_power();
  }

  void restore_backup(Node node, const ModelDisk& backup) {
    replica(node).disk = backup;
    crash(node);
    replica(node).disk.mark_restored();
    network.lose_messages_to(node);
    start(node);
  }

  void erase(Node node) {
    group(node).erase(clock(node));
    clear_machine(node, 0);
  }

  void isolate(Node node) {
    for (Node other = 1; other <= size(); ++other) {
      network.cut(node, other);
      network.cut(other, node);
    }
  }

  Index propose(Node node) {
    return group(node).propose(std::make_shared<const Bytes>(std::to_string(++last_id_)), 0);
  }

  void compact(Node node, Index index) {
    group(node).compact(std::min({index, replica(node).machine.applied, group(node).not_pinned()}));
  }

  void step() {
    now_ = now_ + step_time;
    for (Node node = 1; node <= size(); ++node) {
      if (is_running(node)) run_replica(node);
    }
    std::erase_if(copies_, [this](Copy& copy) { return copy.due <= now_ && !advance(copy); });
  }

  // Returns true as soon as the condition holds, and false after the limit or a violation.
  template <class Condition>
  bool run_until(Condition condition, Duration limit = Seconds{20}) {
    for (const Instant end = now_ + limit; !condition(); step()) {
      if (now_ >= end || !history.violation().empty()) return false;
    }
    return true;
  }
  void run(Duration time) {
    run_until([] { return false; }, time);
  }

 private:
  // A snapshot in flight from a leader.
  struct Copy {
    enum class Stage : std::uint8_t { offered, accepted, ended };
    std::uint64_t id = 0;
    Node from = 0;
    Node to = 0;
    Term term = 0;
    Position position;
    Configuration configuration;
    Machine machine;
    Instant due;
    Stage stage = Stage::offered;
  };

  bool is_running(Node node) { return is_up(node) && replica(node).frozen_until <= now_; }

  void run_replica(Node node) {
    Replica& each = replica(node);
    if (each.disk.is_writing() && std::max(each.sync_at, each.disk_stalled_until) <= now_) {
      each.disk.sync();
      each.group->end_save(clock(node));
      check(node);
    }
    while (auto received = network.receive(node, now_)) {
      each.group->receive(received->from, std::move(received->message), clock(node));
      check(node);
    }
    if (each.tick_at <= now_) {
      each.tick_at = now_ + Millis{50 + rng_.below(50)};
      each.group->tick(clock(node));
    }
    check(node);
    if (!history.violation().empty()) return;
    outgoing_.clear();
    each.group->take_messages(outgoing_, [this](Node) { return !rng_.chance(network.delay); });
    for (const Outgoing& outgoing : outgoing_) network.send(node, outgoing, now_);
    if (each.apply_stalled_until <= now_) apply(each);
    if (!each.disk.is_writing()) save(each);
    offer_snapshots(node);
  }

  void check(Node node) {
    Replica& each = replica(node);
    if (leads(node)) history.check_leader(node, each.starts, *each.group);
    if (each.group->is_complete()) history.check_commit(*each.group, each.checked);
    each.checked = each.group->commit();
  }

  void apply(Replica& each) {
    while (each.machine.applied < each.group->commit()) {
      each.machine.apply(each.group->log().at(each.machine.applied + 1));
      history.check_machine(each.machine);
    }
  }

  void save(Replica& each) {
    if (!each.group->has_unsaved() && !each.saves_whole_state) return;
    const Log& log = each.group->log();
    Unsaved unsaved = each.group->begin_save();
    if (std::exchange(each.saves_whole_state, false)) {
      unsaved.state = each.group->state();
      const bool rewrites_entries = rng_.chance(0.3);
      while (rewrites_entries && unsaved.first > log.base().index + 1) {
        unsaved.entries.insert(unsaved.entries.begin(), log.at(--unsaved.first));
      }
    }
    each.disk.write(unsaved, each.machine, log.last());
    const auto spread = static_cast<std::uint64_t>(sync_time_max.count()) + 1;
    each.sync_at = now_ + Duration{rng_.below(spread)};
  }

  void clear_machine(Node node, std::uint64_t receiving) {
    replica(node).machine = {};
    replica(node).checked = 0;
    replica(node).receiving = receiving;
  }

  void offer_snapshots(Node node) {
    Group& leader = group(node);
    const Machine machine = replica(node).machine;
    for (const FollowerProgress& follower : leader.followers()) {
      const auto is_to_follower = [&](const Copy& copy) {
        return copy.from == node && copy.to == follower.node();
      };
      if (!follower.needs_snapshot() || std::ranges::any_of(copies_, is_to_follower)) continue;
      leader.begin_snapshot(follower.node(), machine.applied);
      copies_.push_back({++last_id_, node, follower.node(), leader.term(),
                         leader.log().position_at(machine.applied),
                         leader.log().configuration_at(machine.applied), machine, now_});
    }
  }

  // Returns false when the copy is over.
  bool advance(Copy& copy) {
    copy.due = now_ + Millis{rng_.below(300)};
    const Copy::Stage stage = std::exchange(copy.stage, Copy::Stage::ended);
    if (stage == Copy::Stage::ended) {
      if (is_up(copy.from)) group(copy.from).cancel_snapshot(copy.to);
      return false;
    }
    if (!is_running(copy.to) || !network.connects(copy.from, copy.to)) return true;
    Group& receiver = group(copy.to);
    if (stage == Copy::Stage::offered) {
      if (!receiver.accept_snapshot(copy.from, copy.term, copy.position, clock(copy.to)))
        return true;
      clear_machine(copy.to, copy.id);
      copy.stage = Copy::Stage::accepted;
    } else if (replica(copy.to).receiving == copy.id) {
      receiver.install_snapshot(copy.position, copy.configuration);
      replica(copy.to).machine = copy.machine;
      ++snapshots_installed;
    }
    return true;
  }

  Rng rng_;
  Instant now_;
  std::deque<Replica> replicas_;  // A Group refers to its replica's settings.
  std::vector<Copy> copies_;
  std::vector<Outgoing> outgoing_;
  std::uint64_t last_id_ = 0;  // Of proposals and snapshots.
};

}  // namespace naru::cluster::raft::testing
