// broker/app/store/stream_keeper.hpp
//
// StreamKeeper applies the retention of streams, by age and by size. Each lane trims itself, in one
// small commit among others.
//
// A lane that is loaded, after a start, refill, move or restore, does not read its older records.
// Their size and age are then estimates, and an estimate never deletes a record. The keeper first
// reads those records in the background: at once if the stream has `retention_bytes`, and otherwise
// when they appear to have expired.
//
// Used on the housekeeper's thread. A read has a thread of its own, which the destructor cancels.
// The shards and the store must outlive it.
#pragma once

#include <atomic>
#include <future>
#include <memory>
#include <vector>

#include "broker/config/rule_config.hpp"
#include "broker/shard/loop/shard.hpp"
#include "storage/kv/kv_store.hpp"
#include "storage/tables/clock_row.hpp"

namespace naru::broker {

// Logs which streams have records and no section: nothing trims those. REQUIRES: no shard runs yet.
void tell_of_left_streams(const std::vector<std::unique_ptr<Shard>>& shards,
                          const std::vector<StreamConfig>& streams);

class StreamKeeper {
 public:
  // `store` is the store as readers of streams see it.
  StreamKeeper(const std::vector<std::unique_ptr<Shard>>& shards, const storage::KvStore& store)
      : shards_(shards), store_(store) {}
  ~StreamKeeper();

  // Call once a second.
  void tick(const std::vector<StreamConfig>& streams, const storage::ClockRow& clock,
            StoreMillis now);

 private:
  struct Read;
  class ReadList;

  void trim_by_age(const Bytes& stream, StoreMillis since);
  void trim_by_size(const Bytes& stream, std::uint64_t limit);
  // Returns the earliest time for the next reads.
  StoreMillis read_spans(std::vector<Read> reads, const storage::ClockRow& clock, StoreMillis now);

  const std::vector<std::unique_ptr<Shard>>& shards_;
  const storage::KvStore& store_;
  std::shared_ptr<ReadList> wanted_;  // The shards fill it after a tick. Null while reads run.
  StoreMillis paused_until_ = 0;
  std::atomic<bool> is_cancelled_{false};
  std::future<StoreMillis> reading_;
};

}  // namespace naru::broker
