// broker/stream/time_runs.cpp
#include "broker/stream/time_runs.hpp"

#include <algorithm>
#include <utility>

namespace naru::broker {

void TimeRuns::add(std::uint64_t offset, WallMillis received_at) {
  if (offset < closed_end()) return;
  if (offset == closed_end()) newest_ = 0;
  if (received_at + step_min <= newest_) {
    closed_.push_back({offset, std::exchange(newest_, 0), true});
    if (closed_.size() > runs_max) merge_shortest();
  }
  newest_ = std::max(newest_, received_at);
}

void TimeRuns::load(const std::vector<storage::TimeRun>& runs) {
  if (runs.empty() || runs.back().end <= closed_end()) return;
  closed_ = runs;
  trim(first_);
}

void TimeRuns::trim(std::uint64_t first) {
  first_ = first;
  std::erase_if(closed_, [&](const storage::TimeRun& run) { return run.end <= first; });
}

void TimeRuns::merge_shortest() {
  const auto pair_length = [&](std::size_t left) {
    return closed_[left + 1].end - (left == 0 ? first_ : closed_[left - 1].end);
  };
  std::size_t shortest = 0;
  for (std::size_t left = 1; left + 1 < closed_.size(); ++left) {
    if (pair_length(left) < pair_length(shortest)) shortest = left;
  }
  storage::TimeRun& merged = closed_[shortest + 1];
  merged.newest = std::max(merged.newest, closed_[shortest].newest);
  merged.is_sorted = false;
  closed_.erase(closed_.begin() + static_cast<std::ptrdiff_t>(shortest));
}

}  // namespace naru::broker
