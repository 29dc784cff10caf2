// test/sim/fleet/erased_data.hpp
//
// What a confirmed erasure has certainly removed, judged by what its car has done, and the places
// in which to look for it.
#pragma once

#include "test/sim/fleet/stream_reading.hpp"

namespace naru::test {

struct ErasedData {
  // Of the newest erasure. `asked_at` is the start of the request that was confirmed.
  ErasedData(const World& world, WallMillis its_asked_at);

  // Call in each step. A Pi that has lost power can upload a report again, which is a new record.
  void forget_resent(const DataEvents& events);
  // Returns false once a backup from before its end was restored; see erasure.md.
  bool is_in_force(const World& world) const;
  // Returns true if the record was stored before the erasure, and is within its range.
  bool covers(const ReadRecord& record) const;
  // Returns true if the values of this report are erased too. The range can cover a record by its
  // receipt, and leave its earlier values in the state and in events; see erasure.md.
  bool covers_values(std::size_t serial) const {
    return serials.contains(serial) && !undatable.contains(serial) &&
           erasure.car->reports()[serial].measured_at >= erasure.from;
  }
  // Returns true if these times overlap the range, as far as that has passed.
  bool overlaps(WallMillis from, WallMillis to) const {
    return from <= std::min(erasure.to, asked_at) && to >= erasure.from;
  }

  DataEvents::Erasure erasure;
  WallMillis asked_at = 0;
  std::set<std::size_t> serials;  // Of the reports that nothing may return any more.
  std::size_t serials_end = 0;    // Later reports were measured after the range or the erasure.
  std::size_t seen_sends = 0;     // Of DataEvents::bridge_sends.
  bool has_report_times = true;   // Otherwise a range covers a record only by its receipt.
  // Of late reports whose values are dated by their receipt, and whose records can have expired.
  std::set<std::size_t> undatable;
  // Set if a report from the range, or from before it, can have arrived after the erasure. The
  // broker stores a report from before the range, and derives events from it.
  bool may_have_late_upload = false;
};

// Returns where the server's disk has a value of these reports, or an empty string.
std::string find_on_disk(const Server& server, const ErasedData& erased);

}  // namespace naru::test
