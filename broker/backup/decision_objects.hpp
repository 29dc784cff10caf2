// broker/backup/decision_objects.hpp
//
// The objects in a destination's folder `decisions`. Each time a node becomes the writer, it begins
// a run with a higher number: a snapshot of the broker's own records, and then their changes.
//
//   decisions/RUN/INDEX        a DecisionPart; a run's indexes count from 0
//   decisions/RUN/INDEX-TIME   the last part of the snapshot, which was complete at that time
//
// A later snapshot supersedes the earlier runs, so a deposed writer's late objects do no harm. Only
// their records of decision_kind still count. A stored format.
//
// The functions that take a destination block. Any thread.
#pragma once

#include "broker/backup/backup_destination.hpp"

namespace naru::broker {

// The record `$backup/run` has the number of the latest run.
inline constexpr BytesView run_record_key = "$backup/run";

struct DecisionPart {
  struct Change {
    WallMillis at = 0;
    // The value is at least as new as this version of the record set.
    std::uint64_t version = 0;
    Bytes key;    // KIND/NAME.
    Bytes value;  // Empty for a deletion.
    template <class Archive>
    void fields(Archive& a) {
      a(at, version, key, value);
    }
  };
  std::uint64_t previous_run = 0;  // The destination's last one when this run began, or 0.
  std::vector<Change> changes{};

  template <class Archive>
  void fields(Archive& a) {
    a(previous_run, changes);
  }
};

struct PartName {
  std::uint64_t run = 0, index = 0;
  WallMillis snapshot_at = 0;  // 0 unless the part completes the snapshot.

  // `last` is the name within the run's folder.
  static std::optional<PartName> parse(std::uint64_t of_run, BytesView last);
  Bytes text() const;
};

// Returns false for the records that describe one store, and are neither shipped nor replayed.
bool is_shipped_record(BytesView key);
Bytes run_folder(std::uint64_t run);  // Without a slash at its end.
// Both results ascend.
Result<std::vector<std::uint64_t>> list_runs(BackupDestination& destination);
Result<std::vector<PartName>> list_parts(BackupDestination& destination, std::uint64_t run);

}  // namespace naru::broker
