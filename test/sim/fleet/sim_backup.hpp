// test/sim/fleet/sim_backup.hpp
//
// SimBackup is a backup of the fleet's broker, and the operator's steps that restore it; see
// backup.md. The copy is taken in one instant. The restore runs the code of `naru store restore` or
// of `naru cluster restore` on the simulated disks.
#pragma once

#include "broker/start/cluster_merge.hpp"
#include "storage/kv/mem_kv.hpp"
#include "test/sim/fleet/world.hpp"

namespace naru::test {

class SimBackup {
 public:
  // Returns null unless all nodes run, and each lane has a leader and a copy with all its commits.
  static std::unique_ptr<SimBackup> take(World& world, Rng& rng);

  explicit SimBackup(World& world) : world_(world), taken_at_(world.wall()) {}

  // Stops all nodes, replaces their disks, and announces the restore. The first node starts after
  // `downtime`. The others of a cluster stay down until step_joins() has had them admitted.
  void restore(Millis downtime, Rng& rng);
  WallMillis taken_at() const { return taken_at_; }

 private:
  bool assign_lanes(Rng& rng);
  void restore_node(Server& server, Rng& rng);
  void restore_cluster(Server& founder, Rng& rng);

  World& world_;
  const WallMillis taken_at_;
  std::vector<broker::MemberCopy> copies_;
  std::vector<std::unique_ptr<storage::MemKv>> stores_;  // One for each of `copies_`.
  std::uint32_t term_ = 0;                               // No lane has had a higher one.
};

// Has the founder of a restored cluster admit the next empty node. Returns true once all nodes are
// members, and every lane has all its replicas.
bool step_joins(World& world, Rng& rng);

}  // namespace naru::test
