// broker/rules/zone/geo_point.hpp
//
// Points and rectangles in degrees of WGS 84. No IO. Values.
#pragma once

#include <algorithm>
#include <cmath>
#include <numbers>

namespace naru::broker {

inline constexpr double earth_radius_m = 6'371'008.8;
inline constexpr double radians_per_degree = std::numbers::pi / 180;

struct GeoPoint {
  double lat = 0, lon = 0;
  bool operator==(const GeoPoint&) const = default;
};

// It crosses the antimeridian if `west` is greater than `east`.
struct GeoBox {
  double west = -180, south = -90, east = 180, north = 90;
};

// Measures on a sphere, which is within about 0.5 % of the distance on the earth.
inline double metres_between(GeoPoint a, GeoPoint b) {
  const double lat1 = a.lat * radians_per_degree, lat2 = b.lat * radians_per_degree;
  const double across = std::sin((lat2 - lat1) / 2);
  const double along = std::sin((b.lon - a.lon) * radians_per_degree / 2);
  const double part = across * across + std::cos(lat1) * std::cos(lat2) * along * along;
  return 2 * earth_radius_m * std::asin(std::sqrt(std::clamp(part, 0.0, 1.0)));
}

}  // namespace naru::broker
