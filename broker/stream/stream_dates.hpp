// broker/stream/stream_dates.hpp
//
// StreamDates bounds the time at which each record of one lane of a stream was appended. Retention
// goes by it. The times are store times, so no setting of a clock expires a record.
//
// A leader stores a date before the first record that the last date does not cover. Records from
// below format 4 have no stored date, so each replica notes theirs in its memory.
//
// A date covers a minute, or a 2,048th of the lane's age if that is longer. Memory holds the oldest
// date and up to a page of the newest. Each earlier page is written once, when it is full.
//
// A value. Reads and writes through PageStore only.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "storage/base/clock.hpp"
#include "storage/kv/page_store.hpp"

namespace naru::broker {

// Compares store times modulo 2^64: a record can be older than the store that holds it.
inline bool is_earlier(StoreMillis time, StoreMillis than) {
  return static_cast<std::int64_t>(time - than) < 0;
}

class StreamDates {
 public:
  // Without a store, all dates stay in memory.
  explicit StreamDates(storage::PageStore* store = nullptr) : store_(store) {}

  // Returns the `until` of the date that a record appended at `now` needs, or nothing if it has
  // one. REQUIRES: that date is stored, or rewind() is called.
  std::optional<StoreMillis> reserve(StoreMillis now);
  void rewind() { reserved_.reset(); }

  // Call both in the order of offsets. note() does nothing once a date is stored.
  void add_stored(std::uint64_t offset, StoreMillis until);
  void note(std::uint64_t offset, StoreMillis appended_at);
  // Forgets the dates that cover only records before `first`.
  void trim(std::uint64_t first);

  // Returns the offset of the date that covers this one, or 0 if none does.
  std::uint64_t start_of(std::uint64_t offset) const;
  // Returns the first dated offset. `end` is the end of the lane, here and below.
  std::uint64_t first(std::uint64_t end) const { return recent_.empty() ? end : oldest_.offset; }
  // Returns an offset before which every record was appended before `since`.
  std::uint64_t expired_end(StoreMillis since, std::uint64_t end) const;
  std::size_t memory() const {
    return recent_.capacity() * sizeof(Date) + pages_.capacity() * sizeof(Page);
  }

 private:
  struct Date {
    std::uint64_t offset = 0;
    StoreMillis until = 0;
  };
  using Dates = std::vector<Date>;  // Their offsets ascend.
  struct Page {
    storage::StoredPage stored;
    std::uint64_t first = 0;  // The offset of its first date.
  };

  bool covers(StoreMillis time) const {
    return !recent_.empty() && !is_earlier(recent_.back().until, time);
  }
  StoreMillis next_until(StoreMillis now) const;
  void add(Date date);
  std::size_t page_dates() const { return store_->page_bytes() / sizeof(Date); }
  // The parts are the pages, and then recent_.
  Dates read_part(std::size_t part) const;
  std::size_t part_of(std::uint64_t offset) const;

  storage::PageStore* store_;
  std::vector<Page> pages_;
  Dates recent_;             // Empty only if there is no date.
  Date oldest_;              // The first part has it, and can have trimmed dates before it.
  std::size_t trimmed_ = 0;  // The number of those.
  std::optional<StoreMillis> reserved_;  // Of the leader's newest date, committed or not.
  bool has_stored_ = false;              // Set by the first stored date; never cleared.
};

}  // namespace naru::broker
