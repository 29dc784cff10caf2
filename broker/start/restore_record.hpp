// broker/start/restore_record.hpp
//
// A RestoreRecord says what a rolled-back store lacks. The first start after the rollback adds it
// to the record set, so one mechanism serves a restore, a disk snapshot and a log that has lost
// writes. A release that does not know the kind keeps such a record and ignores it, so it needs no
// format version.
//
// No IO. Any thread. The JSON of a record is a stored format. Bounded by restore_records_max.
#pragma once

#include <vector>

#include "storage/base/clock.hpp"
#include "storage/tables/definitions_row.hpp"
#include "storage/tables/lane_rows.hpp"

namespace naru::broker {

class RecordTable;

// Beyond this number, the two oldest records become one that covers both intervals.
inline constexpr std::size_t restore_records_max = 32;

struct RestoreRecord {
  WallMillis from = 0, until = 0;  // What the broker has received in this interval is lost.
  // The decisions from this time on may be undone. It is 0 if all were replayed, and once the
  // operator has acknowledged the loss. The newest record answers for the earlier ones too.
  WallMillis undone_since = 0;
  Bytes gap{};  // Says why a replay has left decisions out, if there was one.

  static RestoreRecord decode(BytesView json);  // A missing field is 0 or empty.
  Bytes encode() const;
  // Returns a sentence that names the undone decisions and the remedy, or an empty string.
  Bytes describe_undone() const;
};

// Returns the rows that add the record to the table, in the order in which they must be applied.
std::vector<storage::ConsumerPut> add_restore_record(const RecordTable& table,
                                                     RestoreRecord record);

// Each takes a node's mirror of the record set, which is null before its first refresh.
// Returns an empty string if there is no record.
Bytes newest_restore_name(const storage::Definitions* records);
// Returns describe_undone() of the newest record.
Bytes undone_decisions_problem(const storage::Definitions* records);

}  // namespace naru::broker
