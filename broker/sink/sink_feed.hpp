// broker/sink/sink_feed.hpp
//
// SinkFeed is what a sink knows of one lane: which records of the stream are on their way to the
// target, how far they have arrived without a gap, and how far that is committed.
//
// Sans-IO. Lives on the sink's thread. Owned by SinkCore, by value; the load must outlive it.
// Bounded by: SinkSettings; a record stays until an offset behind it is committed.
//
//   committed <= done <= next <= end      done: all in front of it has arrived
//
// Only deleted records let `committed` pass `done`; see to_commit().
#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "broker/rules/part_list.hpp"
#include "broker/stream/offset_gaps.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

using cluster::LaneId;

// Begins the name under which a lane keeps a sink's offset, among the consumers of the stream.
inline constexpr char sink_consumer_mark = '\0';

// Identifies the latest `naru sinks rewind` of a lane; 0 if there was none. An offset that was
// stored under another id, in the lane or in the target, no longer shows what the target holds.
using RewindId = std::uint32_t;
inline constexpr RewindId rewind_id_max = 1'000'000;

struct SinkPlace {
  LaneId lane = 0;
  std::uint64_t offset = 0;
  RewindId rewind = 0;
  std::uint32_t part = 0;  // Set in the places that a target gets with a record, and reports back.
  bool operator==(const SinkPlace&) const = default;
  bool is_same_record(const SinkPlace& other) const {
    return lane == other.lane && offset == other.offset && rewind == other.rewind;
  }
};

// In a replicated cluster, the producer that may send a lane's records exactly once.
struct SinkWriter {
  std::uint64_t node = 0;      // 0: the lane has had no writer.
  std::uint64_t producer = 0;  // Random; changes whenever that node initializes its transactions.
};

// Sets a lane's offset and writer, provided that the lane's producer is still `replaces`.
struct SinkClaim {
  SinkPlace place;
  std::uint64_t replaces = 0;
  SinkWriter writer;
};

// What a lane of this node has at one moment, all of it committed.
struct SinkLane {
  LaneId lane = 0;
  std::uint64_t first = 1, end = 1;  // Of the stream; `end` is one behind the newest.
  std::uint64_t next = 0;            // Where the sink goes on; 0: it has committed nothing yet.
  WallMillis since = 0;              // When the record there was received, at most a minute early.
  OffsetGaps gaps{};
  SinkWriter writer{};
  bool is_unclaimed = false;  // It counts towards the lag, but its records must not be sent yet.
  RewindId rewind = 0;
  std::uint64_t bytes = 0;  // About; of the records from `first` to `end`.
};

// Returns the offset at which the sink continues. Retention may have deleted that record.
std::uint64_t start_of(const SinkLane& lane);
// What it has that the sink has not committed.
std::uint64_t records_behind(const SinkLane& lane);

// What one record of the stream becomes for the target.
struct SinkParcel {
  std::uint32_t parts = 1;  // 0: nothing; it counts as delivered.
  std::uint32_t bytes = 0;
  WallMillis received_at = 0;
};

// Of all lanes together: what is in memory, or may come twice after a crash.
struct SinkLoad {
  std::uint64_t parts = 0, bytes = 0;
  std::uint64_t under_way = 0;  // Records of the stream behind `done`.
};

class SinkFeed {
 public:
  SinkFeed(const SinkLane& lane, SinkLoad& load);
  SinkFeed(const SinkFeed&) = delete;
  SinkFeed& operator=(const SinkFeed&) = delete;
  ~SinkFeed();

  // All of these return how many records are lost: retention has overtaken the sink.
  std::uint64_t update(const SinkLane& lane);
  // False where records are missing in front of this one, and others are still under way.
  bool can_add(std::uint64_t offset) const { return offset == next_ || rows_.empty(); }
  std::uint64_t add(std::uint64_t offset, const SinkParcel& parcel);

  // One part of a record has arrived. False: it is not under way.
  bool arrive(std::uint64_t offset);
  // Notes a rejected part. Returns true for a record's first one: the record then waits for one
  // more arrive(), that of its dead letter.
  bool reject(SinkPlace place);
  // Returns the rejected parts for the dead letter, or nothing while the target has yet to answer a
  // part. REQUIRES: is_under_way(offset).
  std::optional<PartList> bury(std::uint64_t offset);
  bool is_buried(std::uint64_t offset) const;
  void commit(std::uint64_t offset);
  void go_back();                         // To `done`: what is behind it will be sent again.
  void pass_to(std::uint64_t offset);     // The target has all in front of it.
  void wait_at_gap() { at_gap_ = true; }  // has_more() again when nothing is under way.
  void end_here() { end_ = next_; }       // There was less than was told.

  bool has_more() const {
    return next_ < end_ &&
           (rows_.empty() || (!at_gap_ && lost_ahead_ == 0 && gaps_.next(next_) == next_));
  }
  // Returns done(), plus the records that are counted as lost while earlier ones are in flight. So
  // the next run counts only the rest. The offsets that this skips are all deleted.
  std::uint64_t to_commit() const;
  bool wants_commit() const { return committed_ != to_commit(); }
  RewindId rewind() const { return rewind_; }
  std::uint64_t done() const { return done_; }
  std::uint64_t next() const { return next_; }
  std::uint64_t end() const { return end_; }
  // This lane's part of the SinkLoad.
  std::uint64_t parts() const { return parts_; }
  std::uint64_t bytes() const { return bytes_; }
  bool is_under_way(std::uint64_t offset) const { return find(offset) != nullptr; }
  // Returns the offsets, ascending, of the records that the target has not answered in full.
  std::vector<std::uint64_t> pending() const;
  // Returns true if a response of the target is pending, or the storing of a dead letter.
  bool awaits_response() const;
  // REQUIRES: is_under_way(offset).
  SinkParcel parcel_at(std::uint64_t offset) const {
    return rows_.at(static_cast<std::size_t>(offset - base_)).parcel;
  }
  std::uint64_t run_of(std::uint64_t offset) const { return gaps_.run_of(offset); }
  std::uint64_t behind() const { return gaps_.count(to_commit(), end_); }
  std::uint64_t bytes_behind() const { return behind() * record_bytes_; }  // About.
  std::optional<WallMillis> oldest() const;                                // Of what is behind.

 private:
  struct Row {
    SinkParcel parcel;
    std::uint32_t parts_left = 0;
    bool buried = false;  // Set when bury() has returned the parts.
    PartList rejected{};
  };
  Row* find(std::uint64_t offset);
  const Row* find(std::uint64_t offset) const;
  std::uint64_t jump(std::uint64_t offset);
  void settle();
  void forget(const Row& row);

  SinkLoad& load_;
  const RewindId rewind_;
  std::deque<Row> rows_;  // From base_ to next_.
  std::uint64_t base_ = 1, done_ = 1, next_ = 1, end_ = 1;
  std::uint64_t committed_ = 1;
  std::uint64_t first_ = 1, record_bytes_ = 0;  // Of the stream; the size is an average.
  std::uint64_t lost_ahead_ = 0;         // Records from next_ on that are already counted as lost.
  std::uint64_t parts_ = 0, bytes_ = 0;  // Of rows_.
  OffsetGaps gaps_;  // rows_ never spans one: the feed crosses it when all before is committed.
  WallMillis since_ = 0;
  bool at_gap_ = false;  // Records are missing behind next_.
};

}  // namespace naru::broker
