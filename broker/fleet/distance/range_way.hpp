// broker/fleet/distance/range_way.hpp
//
// Measures the way of a range of time. Each stretch between two waypoints, and each end of the
// range, adds a lower and an upper bound. trips.md states the rule and its assumptions.
//
// Pure functions. Any thread.
#pragma once

#include "broker/fleet/distance/distance_query.hpp"
#include "broker/fleet/distance/way.hpp"
#include "broker/fleet/distance/waypoint.hpp"

namespace naru::broker {

struct RangeWay {
  Way way;
  DistanceSource source = DistanceSource::none;
  bool is_odometer_behind = false;  // Set if the positions show a far longer way.
};

// Returns true if the stated error covers the part of the way that was not measured.
bool is_measured(const Way& way);

// Leaves out the time before the first waypoint and after the last one.
RangeWay measure_range(Waypoints points, TimeSpan range);

}  // namespace naru::broker
