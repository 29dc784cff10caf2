// broker/stream/record_spans.hpp
//
// RecordSpans divides one lane of a stream into a few spans of consecutive records, and knows the
// size of each. Retention deletes only by spans whose size is exact. Any other span has to be read
// from the store first, and is then replaced by the result.
//
// A value; no IO. Beyond spans_max, the two smallest exact neighbours are merged.
#pragma once

#include <cstdint>
#include <vector>

#include "storage/base/clock.hpp"
#include "storage/tables/stream_records.hpp"

namespace naru::broker {

using storage::RecordSpan;

class RecordSpans {
 public:
  static constexpr std::size_t spans_max = 32;

  // Call before any record is added.
  void load(std::vector<RecordSpan> stored);
  // Call both in the order of offsets. A record of a loaded span is not counted again.
  void add(std::uint64_t offset, std::uint64_t bytes, WallMillis received_at);
  void add_unread(std::uint64_t begin, std::uint64_t end, std::uint64_t estimated_bytes);
  // Notes when the record at this offset was appended.
  void date(std::uint64_t offset, StoreMillis appended_at);
  // Dates the exact spans that have no date by store_time(received_at).
  template <class StoreTime>
  void date_by_receipt(const StoreTime& store_time) {
    for (RecordSpan& span : spans_) {
      if (span.size == RecordSpan::Size::exact && span.appended_at == 0)
        span.appended_at = store_time(span.received_at);
    }
  }
  // Forgets the records before `first`.
  void trim(std::uint64_t first);
  // Replaces `span` with what a read of its range has found. Returns false, and changes nothing,
  // if the span has grown or is gone.
  bool replace(const RecordSpan& span, RecordSpans found);

  // Their offsets ascend and do not overlap.
  const std::vector<RecordSpan>& all() const { return spans_; }
  // The sum of all spans, exact or not.
  std::uint64_t bytes() const { return bytes_; }
  // Returns null if there is none. Only the first span can be unread.
  const RecordSpan* unread() const;

 private:
  void merge_down_to(std::size_t count);

  std::vector<RecordSpan> spans_;
  std::uint64_t bytes_ = 0;
};

}  // namespace naru::broker
