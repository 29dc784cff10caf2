// test/sim/cluster_simulation.hpp
//
// ClusterSimulation is one run of a whole cluster from one seed: the real cores of several nodes,
// clients that connect to any of them, links between the nodes that stand still and break, and
// processes that die. At the end all faults stop, everything has to come to rest, and the checkers
// judge what the clients saw.
//
// Sans-IO. Lives on one thread; a value that runs once. Bounded by its steps.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "test/sim/peer_network.hpp"
#include "test/sim/sim_clients.hpp"
#include "test/sim/simulation.hpp"

namespace naru::test {

class ClusterSimulation {
 public:
  explicit ClusterSimulation(SimOptions options);
  SimResult run();

  // For tests that script the faults: they call step() and finish() instead of run().
  struct Member {
    storage::FaultKv disk;
    SimNodeOptions options;
    SimClusterFile file;
    std::unique_ptr<SimNode> node;
    Instant down_until{}, paused_until{}, full_until = Instant::never();
    Instant disk_stalled_until{}, disk_slow_until{};
    Duration sync_time{};   // At most.
    Duration sync_delay{};  // Added while the disk is slow.
  };
  void step();
  SimResult finish();
  Instant now() const { return now_; }
  Member& member_at(broker::MemberNumber number) { return *members_[number - 1u]; }
  PeerNetwork& network() { return *network_; }
  void crash(Member& member);
  void back_up_or_restore(Member& member);
  std::string missing_replicas() const;  // Empty if every lane has all its replicas.

 private:
  static constexpr Millis wall_off_most{3'000};
  static constexpr std::size_t spare_numbers = 2;  // For nodes that join a replicated cluster.

  // The faults of a replicated cluster, and their progress.
  struct Replicated {
    double rate = 0;                 // Per step.
    bool loses_disks = false;        // Other faults are rare then, so that refills finish.
    bool is_resting = false;         // Only heartbeats are sent, so steps are long.
    bool has_wrong_walls = false;    // The checkers allow for wall clocks that are set wrong.
    std::size_t upgrade_at = 0;      // The step at which it becomes replicated; 0 if it is already.
    std::unique_ptr<Member> joiner;  // It asks to be admitted.
    cluster::NodeAt joiner_at;
    std::uint8_t nodes_made = 0;
    mutable std::array<std::uint32_t, cluster::lane_count> terms_seen{};
    std::optional<std::pair<broker::MemberNumber, storage::Batch>> backup;
  };

  // ---- replica_faults.cpp
  void set_up_replication(cluster::Directory& directory);
  // Small runs find more faults per second, and replicated ones are costly.
  bool is_small() const {
    return options_.is_replicated && options_.seed % 8 != 0 && options_.time == Duration{0};
  }
  void tune_replica(Member& member);
  void disturb_replicas();
  void stall_or_jump(Member& member);
  void upgrade();
  void replace_or_add(Member* replaced);
  void admit_joiner();
  void note_leader_changes();
  void outlast_one_node();
  // ---- replica_checks.cpp
  void check_replicas();
  void check_replicated_stream(const Timeline& timeline);

  void pause(Member& member, Instant until);
  void start(Member& member);
  void note(Event event);
  void excuse_clean();
  double crash_rate(const Member& member) const;
  void fill_disk(Member& member);
  void make_room(Member& member);
  bool all_can_store() const;
  void disturb();
  void move_some();
  bool all_are_met() const;
  bool is_nothing_in_doubt() const;
  void note_moves();
  PeerNetwork::Nodes nodes() const;
  CommandLoad::Broker broker() const;
  void check_ledger();
  std::string unsettled() const;
  bool rest(Duration quiet);
  void settle();
  void check_ids();
  void check_queues();
  void check_routes();
  void check_retained();
  void check_stream(const std::vector<const storage::KvStore*>& stores, const Timeline& timeline);
  void clean_up();
  void fail(std::string why) { result_.failures.push_back(std::move(why)); }

  SimOptions options_;
  Rng rng_;
  History history_;
  Weather weather_;
  std::vector<std::unique_ptr<Member>> members_;
  std::unique_ptr<SimClients> clients_;
  std::unique_ptr<GroupLoad> groups_;      // In half of the runs.
  std::unique_ptr<CommandLoad> commands_;  // In a third.
  std::unique_ptr<PeerNetwork> network_;
  SimResult result_;
  Instant now_{};
  double crash_ = 0, move_ = 0, pause_ = 0, full_ = 0;
  std::uint64_t directory_ = 0;  // The newest that a node has.
  bool hunts_ = false;           // Who keeps something for a node that is away is the next to go.
  bool calm_ = false;
  bool stores_telemetry_ = false;  // Its nodes have a rule.
  struct Twice {
    std::string client_id;  // That is connected twice.
    Instant since;
  } twice_;
  Replicated replicated_;
  std::size_t printed_ = 0;
};

}  // namespace naru::test
