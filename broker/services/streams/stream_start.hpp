// broker/services/streams/stream_start.hpp
//
// StreamStart finds the offset at which a read of one lane begins for a time. It is made on the
// lane's shard. The lane has no time marks for most records from before it was loaded, so those are
// searched in the store.
#pragma once

#include "broker/sink/sink_feed.hpp"
#include "broker/stream/stream_lane.hpp"
#include "storage/kv/kv_store.hpp"

namespace naru::broker {

class StreamStart {
 public:
  StreamStart() = default;
  StreamStart(LaneId lane, const StreamLane& stream, WallMillis since);

  // Returns nothing if find() is needed.
  std::optional<std::uint64_t> known() const;
  // On the reader thread. After a read error it returns the first offset, which skips nothing.
  std::uint64_t find(const storage::KvStore& store, BytesView stream) const;

 private:
  SinkLane unmarked_;
  TimeRuns runs_;
  std::uint64_t by_marks_ = 1;
  WallMillis since_ = 0;
};

}  // namespace naru::broker
