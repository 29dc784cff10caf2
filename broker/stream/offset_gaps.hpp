// broker/stream/offset_gaps.hpp
//
// OffsetGaps lists the ranges of offsets that one lane of a stream has skipped.
//
// A lane's log can go back: by a restore, the removal of a node, or a power loss without syncs.
// Readers and sinks may then hold positions from the lost part. The lane therefore continues at an
// offset that the lost part cannot have reached, and every old position stays in front of every new
// record. Key sequences continue from the same number.
//
// A value; no IO. It has one range for each such event among the retained records, and a few older
// ones.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

// The gaps are stored as the position of this consumer, so that a release that does not know them
// still copies them with the lane. No consumer or sink can have the name.
inline constexpr BytesView gaps_consumer{"\0\0gaps", 6};

// Returns an offset above all that a lost part of the log has used. `last` is the highest offset
// that the lane still knows.
std::uint64_t offset_after_loss(WallMillis now, std::uint64_t last);
// The inverse, for LaneState::loss().
WallMillis time_of_offset(std::uint64_t offset);

class OffsetGaps {
 public:
  // The text is "FROM-TO,FROM-TO", ascending, with TO as the first offset after the gap. Returns
  // nothing for any other text.
  static std::optional<OffsetGaps> parse(BytesView text);
  Bytes text() const;

  bool empty() const { return gaps_.empty(); }
  // Returns the last skipped offset, or 0.
  std::uint64_t floor() const { return gaps_.empty() ? 0 : gaps_.back().to - 1; }

  // Adds [from, to), which must begin after floor(). May merge gaps that end before `first`, the
  // oldest retained offset.
  void add(std::uint64_t from, std::uint64_t to, std::uint64_t first);

  // These return `offset` if it is in no gap; otherwise the offset after or before its gap.
  std::uint64_t next(std::uint64_t offset) const;
  std::uint64_t previous(std::uint64_t offset) const;
  // A run is the offsets between two gaps. Returns the first offset of the run, or 0 before any
  // gap.
  std::uint64_t run_of(std::uint64_t offset) const;
  // Returns the number of records in [from, to).
  std::uint64_t count(std::uint64_t from, std::uint64_t to) const;
  // Returns the offset that follows `records` records from `from`.
  std::uint64_t advance(std::uint64_t from, std::uint64_t records) const;

 private:
  struct Gap {
    std::uint64_t from = 0;
    std::uint64_t to = 0;
  };
  std::vector<Gap> gaps_;  // Ascending, with at least one record between two gaps.
};

}  // namespace naru::broker
