// broker/app/membership/damage_repair.hpp
//
// DamageRepair replaces what a replicated node cannot read with its peers' copies.
//
// A damaged pack costs the replica of its lane. Any other damage costs the store, because RocksDB
// cannot delete a damaged table. The node then gives its lanes away, and restarts with an empty
// store once every lane is complete and no member with a lower number is about to do the same.
//
// Used on the housekeeper's thread. The arguments must outlive it.
#pragma once

#include <set>
#include "broker/app/membership/cluster_membership.hpp"
#include "broker/app/store/node_store.hpp"

namespace naru::broker {

// Returns the sentence for the node's status, with the remedy, or an empty string.
std::string damage_problem(const Config& config, const NodeStore& store,
                           const ClusterMembership& membership);

class DamageRepair {
 public:
  DamageRepair(const Config& config, const NodeStore& store, const ClusterMembership& membership)
      : config_(config), store_(store), membership_(membership) {}

  // Call once a second.
  void tick();

 private:
  bool can_spare_store() const;

  const Config& config_;
  const NodeStore& store_;
  const ClusterMembership& membership_;
  std::set<LaneId> damaged_lanes_;  // As of the last tick.
  unsigned safe_ticks_ = 0;         // In a row, at which the store had to be and could be replaced.
};

}  // namespace naru::broker
