// broker/rules/zone/geojson.hpp
//
// Reads the areas of a GeoJSON document (RFC 7946) as drawing tools save it, or as a GBFS or
// MDS file holds it, and writes them.
//
// No IO. Any thread. Linear in the text, and bounded by the limits in zone.hpp.
#pragma once

#include <vector>

#include "broker/rules/zone/zone.hpp"

namespace naru::broker {

using GeoRing = std::vector<GeoPoint>;  // Its last point repeats the first.

// A polygon or a circle. A polygon across the antimeridian has longitudes beyond 180.
struct ZoneShape {
  Bytes name;                    // Of its feature; may be empty.
  std::size_t feature = 0;       // The feature's place in the document, from 1.
  std::vector<GeoRing> rings{};  // The outline, then the holes. Empty for a circle.
  GeoPoint centre{};
  double radius_m = 0;

  Error error(BytesView cause) const;  // Names the feature.
};

// Returns at least one shape, in the order of the document. ZoneIndex checks their geometry.
Result<std::vector<ZoneShape>> read_geojson(BytesView saved);

Bytes feature_json(BytesView zone, const ZoneShape& shape);
Bytes position_json(GeoPoint point);

}  // namespace naru::broker
