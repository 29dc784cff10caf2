// broker/fleet/distance/speed_gauge.hpp
//
// SpeedGauge bounds a way by the times and the reported speeds. It is the finest and the least
// exact gauge: it divides the way between two fixes or two readings. The unit of the speeds is not
// known, so they are calibrated against the fixes and the odometer.
//
// No IO. It borrows the waypoints, of which there is at least one.
#pragma once

#include "broker/fleet/distance/way.hpp"
#include "broker/fleet/distance/waypoint.hpp"

namespace naru::broker {

class SpeedGauge {
 public:
  explicit SpeedGauge(Waypoints points);

  // Has nothing for a time before the first waypoint or after the last one.
  Way between(WallMillis from, WallMillis to) const;
  // Returns the way between the two waypoints around this time.
  Way step_at(WallMillis at) const;
  // Returns the part of a stretch's way that lies from `from` to `to`, by the times alone. The
  // speeds give only the estimate.
  Way part_by_time(const Stretches& stretches, std::size_t mark, WallMillis from,
                   WallMillis to) const;
  // Returns true if the vehicle moves at this waypoint, or only waits there, as at a red light.
  bool is_driving_at(std::size_t point) const;

 private:
  Way part_of_step(std::size_t point, WallMillis from, WallMillis to) const;
  Way departure_to(std::size_t point) const;
  double metres_per_ms(const Waypoint& point) const;

  Waypoints points_;
  std::optional<double> unit_;  // The metres per millisecond of a speed of 1, if known.
  Stretches steps_;
};

}  // namespace naru::broker
