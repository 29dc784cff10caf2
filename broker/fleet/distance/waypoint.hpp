// broker/fleet/distance/waypoint.hpp
//
// A waypoint is what one sample says about a device's movement. No IO. Values.
#pragma once

#include <optional>
#include <span>

#include "broker/fleet/device/geo_position.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

// A longer time between two samples is a pause. A tracker may report once a minute on the road.
inline constexpr WallMillis road_interval_max = 75'000;
// How far a vehicle gets from its parking place before its first report.
inline constexpr double departure_m_max = 1'000;
// How far the fixes of a parked vehicle can be apart.
inline constexpr double parked_drift_m = 200;

struct Waypoint {
  WallMillis at = 0;
  double line_m = 0;             // The line through all fixes so far, as a trip measures it.
  GeoPoint place{};              // The end of that line. Drift does not move it.
  std::int64_t odometer_mm = 0;  // As shown; 0 if the sample has no reading.
  std::optional<float> speed{};  // In the device's unit; 0 unless `moves`.
  bool has_fix = false;
  bool moves = false;
  bool is_dated = false;  // Cleared if `at` is the time of receipt.

  bool has_reading() const { return odometer_mm != 0; }
};

using Waypoints = std::span<const Waypoint>;  // Their times do not fall.

}  // namespace naru::broker
