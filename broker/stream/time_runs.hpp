// broker/stream/time_runs.hpp
//
// TimeRuns cuts one lane of a stream into runs that can be searched by time of receipt. A run ends
// where that time steps back: at a redriven record, a sink's dead letter, or a clock that was set.
//
// A value; no IO. Beyond runs_max, the shortest neighbours are merged into an unsorted run.
#pragma once

#include <vector>

#include "storage/base/clock.hpp"
#include "storage/tables/stream_records.hpp"

namespace naru::broker {

class TimeRuns {
 public:
  static constexpr std::size_t runs_max = 64;
  // A smaller step back ends no run, since the records of several nodes share a lane.
  static constexpr WallMillis step_min = 5'000;
  // The error of a run's order and of its `newest`. A restart continues from the marked record,
  // which can be one step behind already.
  static constexpr WallMillis error_max = 2 * step_min;

  // Call in the order of offsets. Ignores the records of closed runs.
  void add(std::uint64_t offset, WallMillis received_at);
  // Adopts stored runs if they reach further than the known ones.
  void load(const std::vector<storage::TimeRun>& runs);
  // Forgets the records before `first`.
  void trim(std::uint64_t first);

  // The records after the last of these runs are sorted.
  const std::vector<storage::TimeRun>& closed() const { return closed_; }

 private:
  std::uint64_t closed_end() const { return closed_.empty() ? first_ : closed_.back().end; }
  void merge_shortest();

  std::vector<storage::TimeRun> closed_;  // Their ends ascend, and are above first_.
  std::uint64_t first_ = 0;
  WallMillis newest_ = 0;  // Of the records from closed_end() on.
};

}  // namespace naru::broker
