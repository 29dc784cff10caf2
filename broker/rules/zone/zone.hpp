// broker/rules/zone/zone.hpp
//
// Zone is the area of one GeoJSON document, indexed for lookups. ZoneSet holds the zones by name.
//
// No IO. A Zone is immutable, so any thread may read it, and copies share its geometry. Bounded by
// the limits below.
#pragma once

#include <memory>
#include <optional>

#include "broker/rules/zone/geo_point.hpp"
#include "storage/base/bytes.hpp"
#include "storage/base/result.hpp"
#include "storage/base/snapshot_map.hpp"

namespace naru::broker {

inline constexpr std::size_t zone_bytes_max = std::size_t{16} * 1024 * 1024;
inline constexpr std::size_t zone_shapes_max = 50'000;  // Polygons and circles.
inline constexpr std::size_t zone_points_max = 500'000;
inline constexpr double zone_margin_m_max = 10'000;

enum class ZoneSide : std::uint8_t {
  inside,     // The edge is inside.
  in_margin,  // Outside, by no more than the margin.
  outside,
};

class ZoneIndex;

class Zone {
 public:
  // Accepts the encodings of decode_saved_text(). An error names the feature and the cause.
  static Result<Zone> parse(BytesView geojson, double margin_m = 0);

  double margin_m() const { return margin_m_; }
  std::size_t feature_count() const;  // Of those with an area.
  std::size_t point_count() const;
  // Returns what was repaired in the geometry, or an empty string.
  const Bytes& notice() const;
  const ZoneIndex& index() const { return *index_; }

 private:
  Zone(std::shared_ptr<const ZoneIndex> index, double margin_m)
      : index_(std::move(index)), margin_m_(margin_m) {}

  std::shared_ptr<const ZoneIndex> index_;
  double margin_m_;
};

// A `reference` is ZONE for all features of a zone, or ZONE/FEATURE for those of that name.
// A copy of the set takes constant time.
class ZoneSet {
 public:
  void put(Bytes name, Zone zone) { zones_.put(std::move(name), std::move(zone)); }
  void erase(BytesView name) { zones_.erase(name); }
  const SnapshotMap<Bytes, Zone>& all() const { return zones_; }

  // Returns why the reference names nothing, or an empty string.
  Bytes check_reference(BytesView reference) const;
  // Returns nothing for an unknown reference. The default margin is that of the zone.
  // `entered` gets the name of a feature that the point is inside.
  std::optional<ZoneSide> locate(BytesView reference, GeoPoint point,
                                 std::optional<double> margin_m = {},
                                 BytesView* entered = nullptr) const;
  // Returns a FeatureCollection with a feature for each polygon and circle whose bounds overlap the
  // box. Its properties are `zone` and `name`, and `radius` for a circle, which is a Point. The
  // member `truncated` is true if `limit` or zone_bytes_max has ended the list.
  Bytes shapes_json(const GeoBox& box, std::size_t limit) const;

 private:
  SnapshotMap<Bytes, Zone> zones_;
};

}  // namespace naru::broker
