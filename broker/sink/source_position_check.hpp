// broker/sink/source_position_check.hpp
//
// PositionCheck finds a SourcePosition in a partition whose log may have changed. Its owner reads
// the partition from start(), and passes it each record and each end of the partition.
//
// The check first reads the position's last record again. If that record is unchanged, so is the
// log before it. Otherwise the check scans for the first record that cannot have been read: one
// that is newer than all that were, or one at or after the last record's offset. Compaction and
// retention leave no such record below the position.
//
// A position without timestamps, as after a reset, learns the newest one in a second scan. That
// begins at the first record that is as new as any of the first scan.
//
// Sans-IO; a value. Owned by SourceCore.
#pragma once

#include <optional>

#include "broker/sink/source_position.hpp"

namespace naru::broker {

// Where to begin reading a partition.
struct SourceStart {
  // A scan begins this many offsets early, so that it learns the record before its result.
  static constexpr std::int64_t scan_margin = 100;

  std::int64_t offset = 0;
  // If set, begin no later than scan_margin before the first record with at least this timestamp,
  // or before the end of the log if there is none.
  std::optional<std::int64_t> timestamp{};
};

class PositionCheck {
 public:
  enum class Step : std::uint8_t {
    skip,       // The record was read before. The check continues.
    seek,       // Read from start(), which has changed.
    confirmed,  // The record is the position's last one. Continue at result().
    found,      // Continue at result(), beginning with this record or end.
  };

  // The position's offset is positive.
  explicit PositionCheck(const SourcePosition& position) : position_(position) {}

  SourceStart start() const;
  // `record` is null at the end of the partition. `log_start` is negative if it is not known.
  Step on_read(std::int64_t offset, const RecordMark* record, std::int64_t log_start);
  // After Step::found, an offset below that of the position means that Kafka has lost records.
  const SourcePosition& result() const { return result_; }

 private:
  Step scan(std::int64_t offset, const RecordMark* record, std::int64_t log_start);
  // Returns the offset from which no record was read, apart from the position's last one.
  std::int64_t scan_end() const;

  SourcePosition position_, result_;
  bool is_scanning_ = false;  // Set once the last record has proved missing or different.
  std::optional<std::int64_t> rescan_from_;  // A timestamp. Set when the second scan begins.
};

}  // namespace naru::broker
