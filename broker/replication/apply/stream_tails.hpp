// broker/replication/apply/stream_tails.hpp
//
// A leader acknowledges stream records before their rows are written. StreamTails keeps those Raft
// entries for readers, and ReplicaReader joins them with the stored rows and packs.
//
// The replication thread changes the tails, and any thread reads them. Bounded by the deferred
// entries, whose bytes the log shares.
#pragma once

#include <array>
#include <mutex>
#include <vector>
#include "cluster/lanes/lane_id.hpp"
#include "cluster/raft/entry_data.hpp"
#include "storage/kv/kv_store.hpp"

namespace naru::broker {

class StreamTails {
 public:
  struct Entry {
    std::uint64_t last = 0;         // The packed cluster::LanePosition of its last record.
    cluster::raft::EntryData data;  // This node has proposed it, so its times need no conversion.
  };

  // REQUIRES: the lane's earlier records are in the store or here.
  void add(cluster::LaneId lane, Entry entry);
  // Call when the rows of the records up to this position are in the store.
  void drop_through(cluster::LaneId lane, std::uint64_t position);
  std::vector<Entry> of_lane(cluster::LaneId lane) const;

 private:
  mutable std::mutex mutex_;
  std::array<std::vector<Entry>, cluster::lane_count> lanes_;
};

// A replica's store, as the API and the sinks read it. A scan includes the tail if it begins at a
// record's key. The arguments must outlive it.
class ReplicaReader final : public storage::KvStore {
 public:
  ReplicaReader(const storage::KvStore& store, const StreamTails& tails)
      : store_(store), tails_(tails) {}

  Result<std::optional<Bytes>> get(storage::Family family, BytesView key,
                                   storage::Reach reach) const override;
  std::unique_ptr<storage::KvIterator> scan(storage::Family family, BytesView from,
                                            BytesView to) const override;
  // Always fails.
  Result<void> commit(const storage::Batch& batch, storage::Durability durability) override;

 private:
  const storage::KvStore& store_;
  const StreamTails& tails_;
};

}  // namespace naru::broker
