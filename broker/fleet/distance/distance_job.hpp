// broker/fleet/distance/distance_job.hpp
//
// DistanceJob answers a DistanceQuery. The caller adds the device's samples in any order, and calls
// run() until that returns true. Nothing is stored, so the same samples always give the same
// answer.
//
// Erased times divide the range into pieces. Each piece is measured from its own samples alone,
// since the readings on both sides of an erased time would reveal its way.
//
// No IO. One thread at a time. Bounded by SampleSequence::bytes_max, DistanceMeter::waypoints_max
// and distance_drives_max.
#pragma once

#include "broker/fleet/distance/distance_meter.hpp"
#include "broker/fleet/distance/sample_sequence.hpp"

namespace naru::broker {

class DistanceJob {
 public:
  explicit DistanceJob(DistanceQuery query);
  DistanceJob(const DistanceJob&) = delete;
  DistanceJob& operator=(const DistanceJob&) = delete;

  void add(const std::vector<TimedSample>& samples);
  // Call before run() if retention may have deleted samples of the range.
  void note_expired() { is_expired_ = true; }
  // Returns true unless the samples from this time on show where the device was at the start of the
  // range.
  bool needs_earlier(WallMillis searched_from) const;
  // Returns true unless the samples up to this time show where the device was at the end.
  bool needs_later(WallMillis searched_to) const;
  // Returns true if a sample up to the end of the range was added.
  bool has_samples() const { return has_samples_; }

  // Measures at most so many samples. Returns true at the end, and Errc::invalid if the range is
  // too large.
  Result<bool> run(std::size_t samples);
  // Call once, after run() has ended.
  DistanceAnswer finish();

 private:
  struct Piece {
    TimeSpan range;
    TimeSpan readable;  // The time around the range that no erasure has touched.
  };
  // The newest samples up to the start of the range. A time is 0 if there is no such sample.
  struct Before {
    WallMillis sample = 0, position = 0, reading = 0;
  };

  bool has_odometer(const TimedSample& sample) const;
  void list_gap(TimeSpan gap);
  void finish_piece();
  // Adds the erased time from the end of the last piece to `until`, if there is any.
  void skip_erased(WallMillis until);

  const DistanceQuery query_;
  std::vector<Piece> pieces_;  // Oldest first.
  SampleSequence samples_;
  Before before_;
  bool has_samples_ = false, has_positions_ = false, has_readings_ = false;
  bool has_place_after_ = false;  // Set by a position or a reading from the end of the range on.
  bool is_expired_ = false;

  bool is_sorted_ = false;
  std::size_t piece_ = 0;                 // The piece that is being measured.
  std::unique_ptr<DistanceMeter> meter_;  // Of that piece; null before it begins.
  bool is_meter_done_ = false;            // Set once the meter needs no further samples.
  TimedSample current_;
  bool has_current_ = false;  // Set while current_ waits for its piece.
  Way way_;                   // Of the finished pieces, as are the next three.
  WallMillis measured_until_;
  bool is_cut_ = false, is_end_open_ = false;
  DistanceAnswer answer_;
};

}  // namespace naru::broker
