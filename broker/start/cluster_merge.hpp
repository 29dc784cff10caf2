// broker/start/cluster_merge.hpp
//
// The backup of a cluster has a copy of the store of one or more members, and assigns each lane to
// one of them. ClusterMerge makes the store of one new node from those copies.
//
// Uses the stores through KvStore only, on one thread. The new store must outlive it.
#pragma once

#include <vector>

#include "broker/start/restored_store.hpp"
#include "storage/tables/meta.hpp"

namespace naru::broker {

struct MemberCopy {
  std::uint16_t node = 0;
  // One moment in that node's store time and in the cluster's wall time.
  StoreMillis store_time = 0;
  WallMillis taken_at = 0;
  std::vector<std::uint16_t> lanes;
};

class ClusterMerge {
 public:
  // REQUIRES: the copies have each lane exactly once.
  ClusterMerge(storage::KvStore& store, std::vector<MemberCopy> copies);

  // Call it for each copy, with its index and its rows.
  Result<void> take(std::size_t index, const storage::KvStore& rows);
  // The node's incarnation must be at least the highest term of any lane. Syncs everything.
  Result<void> finish(const storage::NodeRow& node);

 private:
  Result<void> take_meta(std::size_t index, const storage::KvStore& rows);

  RestoredStore store_;
  const std::vector<MemberCopy> copies_;
  // Each node has its own store time, and they are all converted to the one that is furthest on.
  std::size_t leading_ = 0;
};

}  // namespace naru::broker
