// broker/fleet/history/sample_backlog_watch.hpp
//
// A stream is in the order of receipt, so a late upload can be anywhere after the range that it
// belongs to. SampleBacklogWatch decides when a search may stop: once the device has been online
// for a while and has sent only newer samples, in order. Time offline does not count.
//
// No IO. A value.
#pragma once

#include <algorithm>

#include "broker/fleet/device/late_uploads.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class SampleBacklogWatch {
 public:
  explicit SampleBacklogWatch(WallMillis range_end) : range_end_(range_end) {}

  // Call for each of the device's records, with the times of its first and last sample.
  void note(WallMillis received_at, WallMillis oldest, WallMillis newest) {
    if (oldest <= range_end_ || oldest + disorder_max < newest_) {
      online_ = 0;
      records_ = 0;
    } else if (records_++ != 0 && received_at > received_at_) {
      online_ += std::min(received_at - received_at_, pause_max);
    }
    received_at_ = std::max(received_at_, received_at);
    newest_ = std::max(newest_, newest);
  }

  bool has_caught_up() const { return online_ >= online_min && records_ >= records_min; }

 private:
  static constexpr WallMillis minute = 60'000;
  static constexpr WallMillis online_min = 15 * minute;
  static constexpr WallMillis pause_max = minute;         // A longer pause counts as this long.
  static constexpr WallMillis disorder_max = 5 * minute;  // As of a batch after a live report.
  static constexpr std::uint64_t records_min = 100;
  // A search reads every report that is not late enough to be noted.
  static_assert(online_min > LateUploads::delay_min);

  WallMillis range_end_;
  WallMillis received_at_ = 0, newest_ = 0;
  // Both count from the last record that was late or in the range.
  WallMillis online_ = 0;
  std::uint64_t records_ = 0;
};

}  // namespace naru::broker
