// test/cluster/raft/scripted_cluster.hpp
//
// ScriptedCluster is a ModelCluster with the steps that scenarios share. Node 1 leads at the start,
// and every voter has committed its first entry.
#pragma once

#include <catch2/catch.hpp>

#include "test/cluster/raft/model_cluster.hpp"

namespace naru::cluster::raft::testing {

class ScriptedCluster : public ModelCluster {
 public:
  // If set, an Append for which it returns true is lost.
  std::function<bool(Node to, const Append&)> drops_append;

  explicit ScriptedCluster(Node nodes = 3, Node voters = 3, Fault planted = Fault::none)
      : ModelCluster(nodes, voters, make_settings(planted)) {
    network.drops = [this](Node from, Node to, const Message& message) {
      if (const auto* append = std::get_if<Append>(&message)) {
        return drops_append && drops_append(to, *append);
      }
      return std::holds_alternative<VoteRequest>(message) && candidate_ != 0 && from != candidate_;
    };
    REQUIRE(elect(1));
    run(Millis{500});
  }
  ScriptedCluster(const ScriptedCluster&) = delete;

  // Returns true as soon as the node leads. Nobody else is heard as a candidate meanwhile.
  bool elect(Node node) {
    candidate_ = node;
    const Term term = group(node).term();
    const bool has_won = run_until([&] { return leads(node) && group(node).term() > term; });
    candidate_ = 0;
    return has_won;
  }

  // Proposes an entry, and returns true if it is committed within a second.
  bool commits(Node leader) { return waits_for_commit(leader, propose(leader)); }

  // Returns true if the change is accepted, and committed within a second.
  bool configures(Node leader, std::vector<Node> voters, std::vector<Node> learners = {}) {
    Group& leading = group(leader);
    return leading.change_configuration({0, std::move(voters), std::move(learners)}, now()) &&
           waits_for_commit(leader, leading.log().last().index);
  }

  bool catches_up(Node node) {
    return run_until([&] { return replica(node).machine.applied == history.commit(); });
  }

  void stall_disk(Node node) { replica(node).disk_stalled_until = Instant::never(); }
  void resume_disk(Node node) { replica(node).disk_stalled_until = {}; }

  void restart(Node node) {
    crash(node);
    resume_disk(node);
    start(node);
  }

  // Connects all nodes but this one.
  void isolate_only(Node node) {
    network.heal();
    isolate(node);
  }

 private:
  static Settings make_settings(Fault planted) {
    Settings settings;
    settings.append_bytes = 1;  // One entry in each Append, so that a script can drop single ones.
    settings.planted = planted;
    return settings;
  }

  bool waits_for_commit(Node leader, Index index) {
    return run_until([&] { return group(leader).commit() >= index; }, Seconds{1});
  }

  Node candidate_ = 0;
};

}  // namespace naru::cluster::raft::testing
