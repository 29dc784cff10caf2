// broker/fleet/erasure/erasure_index.hpp
//
// ErasureIndex mirrors the erasure rows of a node's store, and knows whether its files need a
// scrub.
//
// As the filter of the streams, it has RocksDB blank the covered records whenever a file is
// written. That needs no commit, so it cannot race with a trim, a refill or a lane move.
//
//   commit() stores an erasure --> pending() --> scrub --> finish() --> commit() deletes its row
//
// Each commit that calls for a scrub gets the next serial number.
//
// Any thread, with one mutex; commit() on one thread at a time. Owned by NodeStore, and must
// outlive the store. The API bounds the number of pending erasures.
#pragma once

#include <array>
#include <atomic>
#include <mutex>

#include "broker/fleet/erasure/lane_erasures.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/kv/kv_store.hpp"
#include "storage/kv/row_filter.hpp"

namespace naru::broker {

class ErasureIndex final : public storage::RowFilter {
 public:
  Result<void> load(const storage::KvStore& store);
  // Commits the batch together with this node's notes about scrubs, and follows its erasure rows.
  Result<void> commit(storage::KvStore& store, const storage::Batch& batch,
                      storage::Durability durability);

  // Returns null if the lane has had no erasure.
  std::shared_ptr<const LaneErasures> of_lane(cluster::LaneId lane) const;

  // Rises with each erasure, once reads no longer return its records.
  std::uint64_t serial() const { return serial_; }
  // Returns the newest serial number that waits for a scrub, or 0.
  std::uint64_t pending() const;
  // Ends the erasures up to that number. Fails, and does not, if the store still has a record that
  // they cover, or if `is_cancelled` is set. It reads all streams of the store.
  Result<void> finish(const storage::KvStore& store, std::uint64_t serial,
                      const std::atomic<bool>& is_cancelled);

  bool droppable(storage::Family, BytesView, BytesView) const override { return false; }
  std::optional<Bytes> replacement(BytesView key, BytesView value) const override;

 private:
  bool calls_for_scrub(const storage::Batch::Change& change) const;
  storage::Batch finished_rows(std::uint64_t scrubbed) const;
  void follow(const storage::Batch& batch, std::uint64_t serial);

  mutable std::mutex mutex_;  // Guards lanes_.
  std::array<std::shared_ptr<const LaneErasures>, cluster::lane_count> lanes_;
  std::atomic<bool> is_used_{false};  // Set by the first erasure row; never cleared.
  // deleted_ <= scrubbed_ <= serial_
  std::atomic<std::uint64_t> serial_{0}, scrubbed_{0};
  std::uint64_t deleted_ = 0;  // The rows up to this number are gone. Only commit() uses it.
};

}  // namespace naru::broker
