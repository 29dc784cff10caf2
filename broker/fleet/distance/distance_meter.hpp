// broker/fleet/distance/distance_meter.hpp
//
// DistanceMeter computes a device's distance in a range of time from samples that are in order, and
// decides whether a later upload can still change it. device-reference.md states the rules.
//
// No IO. One thread at a time. It borrows the query. Bounded by distance_gaps_max; the caller stops
// at distance_drives_max.
#pragma once

#include "broker/fleet/distance/drive_finder.hpp"
#include "broker/fleet/distance/odometer_counter.hpp"
#include "broker/fleet/distance/online_time.hpp"

namespace naru::broker {

class DistanceMeter {
 public:
  struct Progress {
    WallMillis uploaded_until = 0;  // The device has no samples left from before this time.
    WallMillis followed_until = 0;  // See SampleSequence::followed_until().
    bool may_be_uploading = false;  // Set just after it has come back, or has sent a late record.
  };

  DistanceMeter(const DistanceQuery& query, Progress progress);

  // Returns false if it needs no further samples. REQUIRES: the times do not fall.
  bool add(const TimedSample& sample);
  std::size_t drives() const { return drives_.size(); }
  // Call once, after the last sample. The caller decides whether data was deleted.
  DistanceAnswer finish();

  // The first and the last sample that were added.
  const std::optional<Motion>& first() const { return first_; }
  const std::optional<Motion>& last() const { return last_; }
  // Call if no later sample can arrive, and the device stands where the last one has it.
  void close() { is_closed_ = true; }

 private:
  enum class Pause : std::uint8_t {
    usual,
    unproven,  // The device stands before and after it, but perhaps not at the same place.
    silent,    // A stretch without data, in which the odometer shows that the device has stood.
    gap,       // The device may have moved, and may still upload the samples of it.
  };

  Motion follow_motion(const TripSample& sample);
  // Returns the longest pause that is usual before this sample, and learns from it.
  WallMillis follow_rhythm(WallMillis at);
  Pause judge_pause(const Motion& motion, const TripSample& sample);
  void list_gap(WallMillis from, WallMillis to);
  void read_gauges(const Motion& motion, const TripSample& sample);

  bool has_odometer() const;
  std::int64_t odometer_at(const RangeEnd& end, const RangeEnd& of_fixes) const;
  bool is_odometer_decided(const RangeEnd& end) const;
  bool is_decided(DistanceSource source) const;

  const DistanceQuery& query_;
  Progress progress_;
  DriveFinder drives_;
  OpenTrip line_;  // Through all fixes, as one trip.
  OdometerCounter counter_;
  std::uint64_t shown_mm_ = 0;  // The odometer's last value.
  Gauge odometer_, fixes_;
  std::optional<Motion> first_, last_;
  std::uint64_t usual_ms_ = 0;  // See sample_rhythm.hpp.
  WallMillis usual_at_ = 0;     // The sample from which the next pause counts for it.
  static constexpr WallMillis drive_step_ms_max = 10'000;
  WallMillis drive_step_ms_ = drive_step_ms_max;  // Between the last two samples on the road.
  std::vector<TimeSpan> gaps_;
  // Motion::open_gaps at the last sample up to the range, and at the first one from its end on.
  std::uint32_t open_gaps_at_start_ = 0;
  std::optional<std::uint32_t> open_gaps_at_end_;
  bool is_estimated_ = false;  // Set if the odometer has not given a step within the range.
  OnlineTime after_range_;
  bool is_closed_ = false;  // Set once no later reading counts.
};

}  // namespace naru::broker
