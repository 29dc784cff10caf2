// broker/services/streams/rewind_point.hpp
//
// Finds the record of a lane from which a rewound sink sends again.
//
// Reads the store, on its reader thread. Takes logarithmic time in a sorted run, and scans an
// unsorted one.
#pragma once

#include "broker/sink/sink_feed.hpp"
#include "broker/stream/time_runs.hpp"
#include "storage/kv/kv_store.hpp"

namespace naru::broker {

struct RewindPoint {
  std::uint64_t offset = 0;          // The lane's end if all records are older.
  std::optional<WallMillis> oldest;  // When the lane's first record was received.
};

// Returns the first record that was received at `time` or later.
Result<RewindPoint> find_rewind_point(const storage::KvStore& store, BytesView stream,
                                      const SinkLane& lane, const TimeRuns& runs, WallMillis time);

// Moves the point back over the redriven records directly before it. Only their first time of
// receipt is stored, so a sink may have delivered them after the time of the rewind.
Result<RewindPoint> include_redriven(const storage::KvStore& store, BytesView stream,
                                     const SinkLane& lane, RewindPoint point);

}  // namespace naru::broker
