// broker/rules/zone/packed_zone.cpp
#include "broker/rules/zone/packed_zone.hpp"

#include "broker/text/json/json_object_writer.hpp"
#include "broker/text/repair_utf8.hpp"
#include "storage/base/archive.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {
namespace {

constexpr double units_per_degree = 1e6;

// The steps from each point to the next, longitude first. The lowest bit of each is its sign.
using PackedRing = std::vector<std::uint32_t>;

struct PackedShape {
  std::vector<PackedRing> rings;  // Of a circle: one, with its centre.
  std::uint32_t radius_cm = 0;

  template <class Archive>
  void fields(Archive& a) {
    a(rings, radius_cm);
  }
};

struct PackedFeature {
  Bytes name;
  std::vector<PackedShape> shapes;

  template <class Archive>
  void fields(Archive& a) {
    a(name, shapes);
  }
};

PackedRing pack_ring(const GeoRing& ring) {
  PackedRing steps;
  std::int64_t lon = 0, lat = 0;
  const auto step_to = [&steps](std::int64_t& known, double degrees) {
    const std::int64_t step = std::llround(degrees * units_per_degree) - known;
    known += step;
    steps.push_back(static_cast<std::uint32_t>(2 * std::abs(step) + (step < 0 ? 1 : 0)));
  };
  for (const GeoPoint point : ring) {
    step_to(lon, point.lon);
    step_to(lat, point.lat);
  }
  return steps;
}

// Returns the positions, separated by commas.
Bytes positions_json(const PackedRing& steps) {
  Bytes json;
  std::int64_t lon = 0, lat = 0;
  const auto take = [](std::int64_t& known, std::int64_t step) {
    known += step % 2 == 0 ? step / 2 : -(step / 2);
    return static_cast<double>(known) / units_per_degree;
  };
  for (std::size_t i = 0; i + 1 < steps.size(); i += 2) {
    json.append(i == 0 ? "" : ",");
    json.append(position_json({take(lat, steps[i + 1]), take(lon, steps[i])}));
  }
  return json;
}

Bytes geometry_json(const PackedShape& shape) {
  if (shape.radius_cm != 0) {
    const Bytes centre =
        shape.rings.empty() || shape.rings[0].size() != 2 ? "[]" : positions_json(shape.rings[0]);
    return R"({"type":"Point","radius":)" + std::to_string(shape.radius_cm) +
           R"(e-2,"coordinates":)" + centre + "}";
  }
  Bytes rings;
  for (const PackedRing& ring : shape.rings)
    rings.append(rings.empty() ? "[" : ",[").append(positions_json(ring)).append("]");
  return R"({"type":"Polygon","coordinates":[)" + rings + "]}";
}

}  // namespace

Bytes pack_zone(const std::vector<ZoneShape>& shapes) {
  std::vector<PackedFeature> features;
  std::size_t previous = 0;
  for (const ZoneShape& shape : shapes) {
    if (std::exchange(previous, shape.feature) != shape.feature)
      features.push_back({shape.name, {}});
    PackedShape& packed = features.back().shapes.emplace_back();
    for (const GeoRing& ring : shape.rings) packed.rings.push_back(pack_ring(ring));
    if (!shape.rings.empty()) continue;
    packed.rings.push_back(pack_ring({shape.centre}));
    packed.radius_cm = static_cast<std::uint32_t>(std::ceil(shape.radius_m * 100));
  }
  Bytes encoded;
  encode_fields(features, encoded);
  return encode_base64(encoded);
}

Result<Bytes> unpack_zone(BytesView packed) {
  const auto encoded = decode_base64(packed);
  std::vector<PackedFeature> features;
  if (!encoded || !decode_fields(*encoded, features))
    return Error{Errc::invalid, "the packed zone is malformed; send it as geojson"};
  Bytes list;
  for (const PackedFeature& feature : features) {
    Bytes geometries;
    for (const PackedShape& shape : feature.shapes)
      geometries.append(geometries.empty() ? "" : ",").append(geometry_json(shape));
    JsonObjectWriter json, properties;
    properties.text("name", repair_utf8(feature.name));
    json.text("type", "Feature");
    json.raw("properties", properties.finish());
    json.raw("geometry",
             feature.shapes.size() == 1
                 ? geometries
                 : R"({"type":"GeometryCollection","geometries":[)" + geometries + "]}");
    list.append(list.empty() ? "" : ",").append(json.finish());
    if (list.size() > zone_bytes_max) return Error{Errc::invalid, "the packed zone is too large"};
  }
  return R"({"type":"FeatureCollection","features":[)" + list + "]}";
}

}  // namespace naru::broker
