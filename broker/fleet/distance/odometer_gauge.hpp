// broker/fleet/distance/odometer_gauge.hpp
//
// OdometerGauge bounds a way by the odometer. The fixes and the speeds divide the way between two
// readings, and give the way before the first reading and after the last one.
//
// A value that is repeated while the vehicle moves on is stale, and counts only where it is new.
//
// No IO. It borrows the waypoints and the other gauges.
#pragma once

#include "broker/fleet/distance/fix_gauge.hpp"

namespace naru::broker {

class OdometerGauge {
 public:
  OdometerGauge(Waypoints points, const SpeedGauge& speeds, const FixGauge& fixes);

  const Stretches& stretches() const { return stretches_; }
  // Has nothing for a time before the first waypoint or after the last one. Leaves out error_m().
  Way between(WallMillis from, WallMillis to) const;
  // How far the difference of two readings can be from the way between them.
  double error_m() const;
  // Returns the time of the last reading, stale or not. REQUIRES: there is a stretch's mark.
  WallMillis read_until() const { return points_[readings_.back().last].at; }

 private:
  struct Reading {
    std::uint32_t point = 0;
    std::uint32_t last = 0;  // If later than `point`, the value is stale until that waypoint.
    std::int64_t total_mm = 0;
    bool is_estimated = false;  // Set if the odometer has not given the way to this reading.
  };

  void count_readings();
  void find_step();
  void drop_stale_readings();
  bool has_moved_on(const Waypoint& first, const Waypoint& repeat) const;
  Way measure_stretch(const Reading& earlier, const Reading& later) const;
  Way part_of_stretch(std::size_t mark, WallMillis from, WallMillis to) const;

  Waypoints points_;
  const SpeedGauge& speeds_;
  const FixGauge& fixes_;
  std::vector<Reading> readings_;
  double step_m_ = 1'610;  // At least the unit in which it counts, which can be a mile.
  Stretches stretches_;
};

}  // namespace naru::broker
