// broker/rules/zone/slivers.cpp
#include "broker/rules/zone/slivers.hpp"

#include <utility>

namespace naru::broker {
namespace {

constexpr double sliver_square_m_max = 500, sliver_width_m_max = 1, sliver_share_max = 0.01;

struct RingSize {
  double square_m = 0, outline_m = 0;
};

RingSize measure_ring(const GeoRing& ring) {
  constexpr double north_m = earth_radius_m * radians_per_degree;
  const GeoPoint origin = ring.front();
  const double east_m = north_m * std::cos(origin.lat * radians_per_degree);
  RingSize size;
  double x = 0, y = 0;
  for (const GeoPoint point : ring) {
    const double next_x = (point.lon - origin.lon) * east_m;
    const double next_y = (point.lat - origin.lat) * north_m;
    size.square_m += (x * next_y - next_x * y) / 2;
    size.outline_m += std::hypot(next_x - x, next_y - y);
    x = next_x;
    y = next_y;
  }
  size.square_m = std::abs(size.square_m);
  return size;
}

// REQUIRES: the lines from a to b and from c to d are not parallel.
GeoPoint crossing_point(GeoPoint a, GeoPoint b, GeoPoint c, GeoPoint d) {
  const auto side = [&](GeoPoint each) {
    return (d.lon - c.lon) * (each.lat - c.lat) - (d.lat - c.lat) * (each.lon - c.lon);
  };
  const double share = side(a) / (side(a) - side(b));
  return {a.lat + share * (b.lat - a.lat), a.lon + share * (b.lon - a.lon)};
}

}  // namespace

bool remove_twist(GeoRing& ring, const RingCrossing& crossing) {
  const auto first = ring.begin() + static_cast<std::ptrdiff_t>(crossing.first_edge) + 1;
  const auto second = ring.begin() + static_cast<std::ptrdiff_t>(crossing.second_edge) + 1;
  const GeoPoint knot = crossing_point(first[-1], first[0], second[-1], second[0]);
  GeoRing small{knot}, large{ring.begin(), first};
  small.insert(small.end(), first, second);
  small.push_back(knot);
  large.push_back(knot);
  large.insert(large.end(), second, ring.end());
  if (measure_ring(small).square_m > measure_ring(large).square_m) std::swap(small, large);
  const RingSize size = measure_ring(small);
  const bool is_sliver = size.square_m < sliver_square_m_max ||
                         2 * size.square_m < sliver_width_m_max * size.outline_m;
  if (!is_sliver || !(size.square_m < sliver_share_max * measure_ring(large).square_m))
    return false;
  ring = std::move(large);
  return true;
}

std::size_t remove_flat_rings(std::vector<GeoRing>& rings) {
  constexpr double flat_square_m_max = 1e-4;
  const auto is_flat = [](const GeoRing& ring) {
    // The two loops of a bow tie cancel each other, so each corner is checked.
    for (std::size_t i = 2; i + 1 < ring.size(); ++i) {
      if (measure_ring({ring[0], ring[i - 1], ring[i], ring[0]}).square_m > flat_square_m_max)
        return false;
    }
    return true;
  };
  if (!rings.empty() && is_flat(rings.front())) return std::exchange(rings, {}).size();
  return std::erase_if(rings, is_flat);
}

}  // namespace naru::broker
