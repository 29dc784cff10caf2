// broker/fleet/alert/open_trip.hpp
//
// Measures a trip in progress, and writes its record. Pure functions. Any thread.
#pragma once

#include "broker/fleet/alert/device_watch.hpp"
#include "broker/rules/value.hpp"

namespace naru::broker {

struct TripSample {
  WallMillis at = 0;
  std::optional<GeoPoint> position;
  Value speed;
  bool is_stopping = false;  // Set for the sample at which `end` becomes true.
};

// Returns false if the sample has changed nothing, as for a parked car whose position drifts.
bool extend_trip(OpenTrip& trip, const TripSample& sample);
AlertEvent trip_event(const OpenTrip& trip, BytesView device, WallMillis ended_at);

}  // namespace naru::broker
