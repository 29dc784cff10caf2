// broker/stream/stream_lane.hpp
//
// StreamLane is what one lane knows of one stream: where its log ends, and the sequence of each
// key. The records themselves lie in the store.
//
// Sans-IO. Lives on the lane's shard; not thread-safe. Owned by LaneState, by value.
// Bounded by: the keys that have records (option keys_max) and a few more,
// by 128 time marks, and by StreamDates.
#pragma once

#include <functional>
#include <optional>

#include "broker/mqtt/routing/filter_index.hpp"
#include "broker/stream/offset_gaps.hpp"
#include "broker/stream/record_spans.hpp"
#include "broker/stream/stream_dates.hpp"
#include "broker/stream/time_runs.hpp"
#include "storage/base/clock.hpp"
#include "storage/tables/records.hpp"

namespace naru::broker {

class StreamLane {
 public:
  explicit StreamLane(storage::PageStore* pages = nullptr) : dates_(pages) {}

  // Leader: the place of the next record. REQUIRES: it is appended, or everything is rewound.
  struct Place {
    std::uint64_t offset = 0;
    std::uint64_t sequence = 0;
  };
  // The sequence is above `floor`, up to which reserve_gap() must have skipped.
  Place reserve(BytesView key, std::uint64_t floor = 0);
  // Skips all offsets up to `floor` and returns the gaps to store. Returns nothing if the stream is
  // past it. REQUIRES: they are stored, or everything is rewound.
  std::optional<OffsetGaps> reserve_gap(std::uint64_t floor);
  // Later marks state this first offset. A start relies on them, since a trim can leave a part of a
  // pack. REQUIRES: the trim is appended, or everything is rewound.
  void reserve_trim(std::uint64_t first) { reserved_first_ = std::max(reserved_first_, first); }
  // See StreamDates::reserve().
  std::optional<StoreMillis> reserve_date(StoreMillis now) { return dates_.reserve(now); }
  void rewind();
  bool knows(BytesView key) const { return keys_.contains(key); }
  std::size_t keys() const { return keys_.size(); }
  // A mark that forgets the keys that have no record any more, or will have none after the reserved
  // trim. Returns nothing unless there are more of them than `spare`.
  // REQUIRES: it is appended, or everything is rewound.
  std::optional<storage::StreamMarked> forget_keys(BytesView stream, std::uint64_t most,
                                                   std::size_t spare = 0);
  bool is_forgetting() const { return is_forgetting_; }  // Until that mark is on disk.

  // Durable side. Records come in the order of offsets; older ones change nothing.
  void apply(const storage::StreamAppended& record, WallMillis received_at);
  void apply(Place place, BytesView key, std::size_t message_bytes, WallMillis received_at);
  void apply(const storage::StreamTrimmed& trim);
  void apply(const storage::StreamMarked& mark);
  void apply(const storage::TimeRunsPut& stored) { runs_.load(stored.runs); }
  void apply(const storage::StreamDated& date) { dates_.add_stored(date.offset, date.until); }
  void apply(OffsetGaps gaps);

  // Notes when a record was appended.
  void date(std::uint64_t offset, StoreMillis appended_at);

  // At a start: the oldest record that is there, and the one the mark stands on.
  void load_first(std::uint64_t offset, WallMillis received_at);
  void load_marked(std::uint64_t offset, WallMillis received_at);
  // The records between the two are not read. Unless `stored` covers them, their size is an
  // estimate, which is only for display.
  void load_sizes(std::vector<RecordSpan> stored, std::uint64_t estimate_each);
  void date_loaded(const std::function<StoreMillis(WallMillis)>& store_time);
  // Takes the sizes and times that a read of one of spans() has found.
  void on_read(const RecordSpan& span, const RecordSpans& found) { spans_.replace(span, found); }

  // The oldest retained offset, and the offset of the next record to be committed.
  std::uint64_t first() const { return gaps_.next(first_); }
  std::uint64_t end() const { return gaps_.next(applied_ + 1); }
  std::uint64_t reserved_end() const { return reserved_ + 1; }  // With uncommitted records.
  std::uint64_t records() const { return gaps_.count(first_, applied_ + 1); }
  const OffsetGaps& gaps() const { return gaps_; }
  const TimeRuns& runs() const { return runs_; }
  const StreamDates& dates() const { return dates_; }
  const RecordSpans& spans() const { return spans_; }
  std::uint64_t bytes() const { return spans_.bytes(); }  // About.
  std::uint64_t marked() const { return marked_; }

  // The first offset to keep so that everything appended since then stays; first() when
  // nothing may go. Records without a date go only with the first one.
  std::uint64_t trim_point(StoreMillis since) const;
  // When the record at an offset was received, at most a minute early after unmarked_end().
  WallMillis received_at(std::uint64_t offset) const;
  // Where a reader that wants `since` and later has to begin; it may get a few older ones.
  // It cannot vouch for the records before unmarked_end().
  std::uint64_t seek(WallMillis since) const;
  // The records before this offset have too few time marks: they are old, or were loaded unread.
  std::uint64_t unmarked_end() const { return unmarked_end_; }
  // Returns an offset after the key's newest record, or 0 for an unknown key.
  std::uint64_t end_of(BytesView key) const;
  // Returns false if no trim can have deleted a record of the key.
  bool may_have_trimmed(BytesView key) const {
    return gaps_.count(1, first_) != 0 && (knows(key) || forgotten_sequence_ != 0);
  }

  // Returns about how much memory it takes.
  std::size_t memory() const;

  // Returns the record that goes with the next mark.
  storage::StreamSized sizes(BytesView stream) const;
  // Stands for no more than `most`; what lies behind it is read at a start.
  storage::StreamMarked mark(BytesView stream, std::uint64_t most = ~std::uint64_t{0}) const;

 private:
  struct Sequence {
    std::uint64_t applied = 0;
    std::uint64_t reserved = 0;
    std::uint64_t last = 0;  // The offset of its newest record.
    bool is_gone(std::uint64_t before) const { return reserved == applied && last < before; }
  };
  struct TimeMark {
    std::uint64_t offset = 0;
    WallMillis received_at = 0;
  };
  void add_time_mark(TimeMark mark);

  TextMap<Sequence> keys_;
  std::vector<TimeMark> times_;
  TimeRuns runs_;
  StreamDates dates_;
  RecordSpans spans_;
  std::uint64_t first_ = 1;
  std::uint64_t reserved_first_ = 0;
  OffsetGaps gaps_;
  std::uint64_t applied_ = 0;  // The newest committed record; never in a gap.
  std::uint64_t reserved_ = 0;
  std::uint64_t marked_ = 0;
  std::uint64_t unmarked_end_ = 0;
  std::uint64_t forgotten_sequence_ = 0;  // No forgotten key had a higher one.
  std::uint64_t all_needed_ = 0;  // A first offset with which every key had a record; 0: never.
  bool is_forgetting_ = false;
  // Set by a trim, and cleared by its mark. A replica that has deleted the records ahead of its log
  // and then restarted learns their keys from that mark.
  bool is_trimmed_ = false;
};

}  // namespace naru::broker
