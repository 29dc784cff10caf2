// broker/app/store/stream_keeper.hpp
//
// StreamKeeper applies the retention of streams, by age and by size. Each lane trims itself, in one
// small commit among others.
//
// A lane stores the dates and sizes of its records, and an estimate never deletes one. Where those
// facts do not suffice, the keeper reads records in the background: those of an earlier format, and
// a span that the size limit must divide.
//
// Used on the housekeeper's thread. A read has a thread of its own, which the destructor cancels.
// The shards and the store must outlive it.
#pragma once

#include <bitset>
#include <map>
#include <memory>
#include <vector>

#include "broker/app/store/background_job.hpp"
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
  // Asks the leaders of these lanes for the bytes that they are certain to hold. Any thread.
  using AskBytes = std::function<void(Bytes stream, std::bitset<cluster::lane_count> lanes,
                                      std::function<void(std::uint64_t)> then)>;

  // `store` is the store as readers of streams see it.
  StreamKeeper(const std::vector<std::unique_ptr<Shard>>& shards, const storage::KvStore& store,
               AskBytes ask_bytes)
      : shards_(shards), store_(store), ask_bytes_(std::move(ask_bytes)) {}

  // Call once a second.
  void tick(const std::vector<StreamConfig>& streams, const storage::ClockRow& clock,
            StoreMillis now);

 private:
  struct Read;
  class ReadList;

  void trim_by_age(const std::vector<StreamConfig>& streams, StoreMillis now);
  void trim_by_size(const Bytes& stream, std::uint64_t limit);
  bool is_due(const Read& read) const;
  void read_spans(const std::vector<Read>& reads, const storage::ClockRow& clock, StoreMillis now);
  using StoreTime = std::function<StoreMillis(WallMillis)>;
  Result<void> measure(const Read& read, const StoreTime& store_time);
  Result<void> trim_undated(const Read& read, StoreMillis since, const StoreTime& store_time);

  const std::vector<std::unique_ptr<Shard>>& shards_;
  const storage::KvStore& store_;
  const AskBytes ask_bytes_;
  std::shared_ptr<ReadList> wanted_;  // The shards fill it after a tick. Null while reads run.
  StoreMillis paused_until_ = 0;
  // By stream and lane: the time of the oldest undated record, when it was last read.
  std::map<std::pair<Bytes, LaneId>, StoreMillis> oldest_undated_;
  BackgroundJob reading_;
};

}  // namespace naru::broker
