// broker/rules/zone/zone_index.hpp
//
// ZoneIndex finds a point among the shapes of a zone. As in GeoJSON, an edge is a straight line in
// longitude and latitude. The class is abstract so that only one file compiles Boost.Geometry.
//
// No IO. Immutable; any thread. A lookup does not allocate.
#pragma once

#include "broker/rules/zone/geojson.hpp"

namespace naru::broker {

class ZoneIndex {
 public:
  // Fails for edges that cross, a ring without an area, and a hole outside its polygon. A sliver
  // is removed instead, and named in notice().
  static Result<std::shared_ptr<const ZoneIndex>> build(std::vector<ZoneShape> shapes);
  virtual ~ZoneIndex() = default;

  // Outlines run counter-clockwise here, and holes clockwise.
  virtual const std::vector<ZoneShape>& shapes() const = 0;
  virtual bool has_feature(BytesView name) const = 0;
  virtual const Bytes& notice() const = 0;
  // An empty `feature` means all of them. `entered` may be null; see ZoneSet::locate().
  virtual ZoneSide locate(GeoPoint point, double margin_m, BytesView feature,
                          BytesView* entered) const = 0;
  // Returns the sorted places in shapes() of those whose bounds overlap the box.
  virtual std::vector<std::size_t> overlapping(const GeoBox& box) const = 0;
};

}  // namespace naru::broker
