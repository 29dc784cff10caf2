// broker/rules/zone/slivers.hpp
//
// Removes the slivers that simplified and hand-drawn boundaries have: parts that no fix could find
// a device in.
//
// No IO. Pure functions, linear in the ring.
#pragma once

#include "broker/rules/zone/geojson.hpp"

namespace naru::broker {

// Two edges of one ring that cross. An edge has the place of its first point.
struct RingCrossing {
  std::size_t ring = 0, first_edge = 0, second_edge = 0;
};

// The crossing divides the ring into two loops. Removes the smaller one if it is a sliver: under
// 500 square metres or under a metre wide, and under a hundredth of the other. Returns false if
// not.
bool remove_twist(GeoRing& ring, const RingCrossing& crossing);
// Removes the holes without an area, or all rings if the outline has none. Returns how many.
std::size_t remove_flat_rings(std::vector<GeoRing>& rings);

}  // namespace naru::broker
