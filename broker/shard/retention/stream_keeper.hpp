// broker/shard/retention/stream_keeper.hpp
//
// StreamKeeper applies the retention of streams, by age and by size. Each lane trims itself, in one
// small commit among others. Age spares the records that a sink has not sent; the size limit does
// not.
//
// A lane stores the dates and sizes of its records, and an estimate never deletes one. Where those
// facts do not suffice, the keeper reads records in the background: those of an earlier format, and
// a span that the size limit must divide.
//
// No IO of its own. Used on one thread. The destructor cancels a read. The store must outlive it.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "broker/shard/retention/retention_host.hpp"
#include "broker/shard/retention/stream_retention.hpp"
#include "storage/kv/kv_store.hpp"
#include "storage/tables/clock_row.hpp"

namespace naru::broker {

class StreamKeeper {
 public:
  // `store` is the store as readers of streams see it.
  StreamKeeper(std::shared_ptr<RetentionHost> host, const storage::KvStore& store)
      : host_(std::move(host)), store_(store) {}
  StreamKeeper(const StreamKeeper&) = delete;
  StreamKeeper& operator=(const StreamKeeper&) = delete;
  ~StreamKeeper() { host_->cancel_reading(); }

  // Call once a second.
  void tick(const std::vector<StreamRetention>& streams, const storage::ClockRow& clock,
            StoreMillis now);

 private:
  struct Read;
  class ReadList;

  void trim_by_age(const std::vector<StreamRetention>& streams, StoreMillis now);
  void trim_by_size(const Bytes& stream, std::uint64_t limit);
  bool is_due(const Read& read) const;
  void read_spans(const std::vector<Read>& reads, const storage::ClockRow& clock, StoreMillis now);
  using StoreTime = std::function<StoreMillis(WallMillis)>;
  Result<void> measure(const Read& read, const StoreTime& store_time);
  Result<void> trim_undated(const Read& read, StoreMillis since, const StoreTime& store_time);

  const std::shared_ptr<RetentionHost> host_;
  const storage::KvStore& store_;
  std::shared_ptr<ReadList> wanted_;  // The shards fill it after a tick. Null while reads run.
  StoreMillis paused_until_ = 0;
  // By stream and lane: the time of the oldest undated record, when it was last read.
  std::map<std::pair<Bytes, LaneId>, StoreMillis> oldest_undated_;
};

}  // namespace naru::broker
