// broker/device/geo_position.hpp
//
// Finds a device's position among the values that it has reported.
//
// No IO; pure. Any thread.
#pragma once

#include "broker/device/state_section.hpp"

namespace naru::broker {

struct GeoPosition {
  double latitude = 0, longitude = 0;
  WallMillis at = 0;
};

// Looks for a field `lat` or `latitude` beside a field `lon`, `lng`, `long` or `longitude`, in any
// letter case and at any depth. Of several pairs it returns the newest. 0, 0 means no fix.
std::optional<GeoPosition> find_position(const StateLeaves& reported);

}  // namespace naru::broker
