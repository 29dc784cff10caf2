// broker/services/streams/stream_start.cpp
#include "broker/services/streams/stream_start.hpp"

#include <algorithm>

#include "broker/services/streams/rewind_point.hpp"

namespace naru::broker {

StreamStart::StreamStart(LaneId lane, const StreamLane& stream, WallMillis since)
    : unmarked_{.lane = lane,
                .first = stream.first(),
                .end = stream.unmarked_end(),
                .gaps = stream.gaps()},
      runs_(stream.runs()),
      by_marks_(stream.seek(since)),
      since_(since) {}

std::optional<std::uint64_t> StreamStart::known() const {
  if (since_ != 0 && unmarked_.first < unmarked_.end) return std::nullopt;
  return by_marks_;
}

std::uint64_t StreamStart::find(const storage::KvStore& store, BytesView stream) const {
  if (const auto offset = known()) return *offset;
  const Result<RewindPoint> point = find_rewind_point(store, stream, unmarked_, runs_, since_);
  if (!point) return unmarked_.first;
  return point->offset < unmarked_.end ? point->offset : std::max(by_marks_, unmarked_.end);
}

}  // namespace naru::broker
