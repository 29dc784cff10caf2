// broker/fleet/distance/distance_meter.hpp
//
// DistanceMeter turns a device's samples into waypoints and drives, for a range that no erasure has
// touched. At the end it measures the range.
//
// No IO. One thread at a time. The caller stops at waypoints_max and at distance_drives_max.
#pragma once

#include "broker/fleet/distance/drive_finder.hpp"
#include "broker/fleet/distance/range_way.hpp"

namespace naru::broker {

class DistanceMeter {
 public:
  static constexpr std::size_t waypoints_max = 1'000'000;

  // What is known about the samples that would precede the first one, and follow the last one.
  struct Limits {
    bool is_start_expired = false;  // Set if retention may have deleted samples of the range.
    bool is_start_erased = false;   // Set if an erased range precedes the samples.
    bool is_end_erased = false;     // Set if an erased range follows, so no sample can close it.
  };
  struct Measured : RangeWay {
    bool is_start_open = false;  // Set if the way before the first sample is not known.
    bool is_end_open = false;    // Set if the device has not reported up to the end of the range.
    std::optional<WallMillis> reported_until{};
    std::vector<TimeSpan> gaps{};
    std::vector<Bytes> drives{};
  };

  explicit DistanceMeter(DistanceQuery query) : query_(std::move(query)), drives_(query_) {}
  DistanceMeter(const DistanceMeter&) = delete;
  DistanceMeter& operator=(const DistanceMeter&) = delete;

  // Returns false if it needs no further samples. REQUIRES: the times do not fall.
  bool add(const TimedSample& sample);
  std::size_t drives() const { return drives_.size(); }
  std::size_t waypoints() const { return points_.size(); }
  // Call once, after the last sample.
  Measured finish(Limits limits);

 private:
  Waypoint make_waypoint(const TripSample& sample);
  // Returns true if the last waypoint adds nothing to the one before it and `next`.
  bool can_replace_last(const Waypoint& next) const;
  void list_gap(WallMillis from, WallMillis to);
  // Adds a waypoint for DistanceQuery::ends_parked, unless a sample follows or a pause precedes it.
  void add_parked_end();
  bool is_end_open(Limits limits) const;

  const DistanceQuery query_;
  DriveFinder drives_;
  OpenTrip line_;              // Through all fixes, as one trip.
  std::int64_t shown_mm_ = 0;  // The odometer's last value.
  WallMillis moved_at_ = 0;    // When the line or the odometer has last advanced.
  std::vector<Waypoint> points_;
  std::vector<TimeSpan> gaps_;
  std::optional<WallMillis> closed_at_;  // The first fix or reading from the end of the range on.
};

}  // namespace naru::broker
