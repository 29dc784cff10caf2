// broker/fleet/distance/fix_gauge.hpp
//
// FixGauge bounds a way by the fixes. The straight line between two fixes is the lower bound, less
// their noise. The upper bound allows for bends, and for all that the speeds cannot rule out.
//
// No IO. It borrows the waypoints and the speeds.
#pragma once

#include "broker/fleet/distance/speed_gauge.hpp"

namespace naru::broker {

class FixGauge {
 public:
  FixGauge(Waypoints points, const SpeedGauge& speeds);

  const Stretches& stretches() const { return legs_; }
  // Has nothing for a time before the first waypoint or after the last one.
  Way between(WallMillis from, WallMillis to) const;

 private:
  // Each takes the number of a fix, and looks at the leg from there to the next fix.
  double straight_m(std::size_t fix) const;
  double turn_at(std::size_t fix) const;
  bool is_explained(std::size_t fix) const;
  Way measure_leg(std::size_t fix) const;
  Way part_of_leg(std::size_t fix, WallMillis from, WallMillis to) const;
  const Waypoint& point(std::size_t fix) const { return points_[fixes_[fix]]; }

  Waypoints points_;
  const SpeedGauge& speeds_;
  std::vector<std::uint32_t> fixes_;  // The places in points_ of the waypoints with a fix.
  // Set if the line through all fixes is clearly longer than that through the waypoints.
  bool is_noisy_ = false;
  Stretches legs_;
};

}  // namespace naru::broker
