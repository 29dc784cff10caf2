// broker/fleet/distance/online_time.hpp
//
// A tracker uploads its buffer soon after it has a network again. So once it has reported in order
// for a while, no older sample is left in it. UploadWatch finds out up to which time that holds.
//
// No IO. Values. Bounded by one entry for each second of `settle_ms`.
#pragma once

#include <algorithm>
#include <deque>

#include "broker/fleet/alert/sample_rhythm.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

// Adds up the time in which a device has reported. It may have been offline for most of a long
// pause, so that counts only as much as the longest usual one.
class OnlineTime {
 public:
  static constexpr std::uint64_t settle_ms = 900'000;

  // REQUIRES: the times are sorted, in either direction.
  void add(WallMillis at) {
    const WallMillis pause = std::max(at, last_at_) - std::min(at, last_at_);
    if (last_at_ != 0) total_ms_ += std::min(pause, gap_step_ms_max);
    last_at_ = at;
  }
  std::uint64_t total_ms() const { return total_ms_; }

 private:
  WallMillis last_at_ = 0;
  std::uint64_t total_ms_ = 0;
};

class UploadWatch {
 public:
  // Call for each record of one stream in the order of receipt, with the device's own times of its
  // first and last sample.
  void note(WallMillis oldest, WallMillis newest) {
    constexpr WallMillis disorder_max = 300'000;  // As of a batch after a live report.
    if (oldest + disorder_max < newest_) marks_.clear();
    if (newest < newest_ + 1'000) return;
    newest_ = newest;
    online_.add(newest);
    marks_.push_back({newest, online_.total_ms()});
    while (marks_.front().online_ms + OnlineTime::settle_ms <= online_.total_ms()) {
      uploaded_until_ = marks_.front().at;
      marks_.pop_front();
    }
  }

  // The device has no samples left from before this time.
  WallMillis uploaded_until() const { return uploaded_until_; }

 private:
  struct Mark {
    WallMillis at = 0;
    std::uint64_t online_ms = 0;
  };

  OnlineTime online_;
  std::deque<Mark> marks_;  // Of the records since the last late one.
  WallMillis newest_ = 0, uploaded_until_ = 0;
};

}  // namespace naru::broker
