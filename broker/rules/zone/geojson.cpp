// broker/rules/zone/geojson.cpp
#include "broker/rules/zone/geojson.hpp"

#include <array>
#include <charconv>

#include "broker/text/ascii_case.hpp"
#include "broker/text/json/json_fault.hpp"
#include "broker/text/json/json_object_writer.hpp"
#include "broker/text/json/number_text.hpp"
#include "broker/text/repair_utf8.hpp"
#include "broker/text/saved_text.hpp"

namespace naru::broker {
namespace {

using Kind = JsonSpan::Kind;

constexpr std::size_t feature_name_bytes_max = 256;
constexpr int collection_depth_max = 4;
constexpr double radius_m_max = 1'000'000;

Bytes text_of(const JsonSpan& value) {
  Bytes scratch;
  if (value.kind == Kind::text) return Bytes{said(value, scratch)};
  return value.kind == Kind::number ? Bytes{value.raw} : Bytes{};
}

Bytes excerpt(BytesView json) {
  Bytes start{json.substr(0, 400)};
  std::erase_if(start, [](char each) { return each == ' ' || each == '\n' || each == '\t'; });
  return repair_utf8(start.substr(0, 60));
}

// Ignores case, because KML and shapefile converters write Name and NAME. Null counts as missing.
JsonSpan member_of(const JsonSpan& object, BytesView lower_name) {
  if (object.kind != Kind::object) return {};
  JsonSpan found;
  JsonWalk walk{object.raw};
  for (JsonWalk::Entry each; walk.next(each);) {
    if (each.value.kind == Kind::null) continue;
    const Bytes name = text_of({Kind::text, each.name});
    if (name == lower_name) return each.value;
    if (ascii_lower(name) == lower_name) found = each.value;
  }
  return found;
}

// GBFS 3 lists a name in several languages. The first one counts.
Bytes name_in(const JsonSpan& name) {
  if (name.kind != Kind::array) return text_of(name);
  JsonWalk::Entry first;
  return JsonWalk{name.raw}.next(first) ? text_of(member_of(first.value, "text")) : Bytes{};
}

// Property editors save a number as a string.
std::optional<double> number_of(const JsonSpan& value) {
  if (value.kind == Kind::number) return nearest_double(value.raw);
  const Bytes text = text_of(value);
  const bool is_number = text.find_first_not_of("0123456789+-.eE") == Bytes::npos && is_json(text);
  return is_number ? std::optional{nearest_double(text)} : std::nullopt;
}

Bytes decimal_text(double number) {
  std::array<char, 32> digits{};
  return {digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr};
}

// A web map repeats the world, and a shape drawn on a copy is off by a multiple of 360 degrees.
double world_offset(double longitude) { return 360 * std::floor((longitude + 180) / 360); }

// Collects the shapes of one document, and stops at the first error.
class GeoJsonReader {
 public:
  Result<std::vector<ZoneShape>> read(const JsonSpan& root) {
    add_document(root);
    if (error_) return *error_;
    if (shapes_.empty()) return Error{Errc::invalid, "the GeoJSON has no polygon or circle"};
    return std::move(shapes_);
  }

 private:
  // GBFS has its zones in data.geofencing_zones. MDS has one geography or a list of them.
  void add_document(const JsonSpan& root) {
    const JsonSpan gbfs = member_of(member_of(root, "data"), "geofencing_zones");
    if (gbfs.kind != Kind::missing) return add_features(gbfs);
    const JsonSpan body =
        member_of(root, "data").kind == Kind::object ? member_of(root, "data") : root;
    if (const JsonSpan list = member_of(body, "geographies"); list.kind != Kind::missing)
      return each_element(list, "\"geographies\"",
                          [this](const JsonSpan& each) { add_geography(each); });
    if (const JsonSpan one = member_of(body, "geography"); one.kind != Kind::missing)
      return add_geography(one);
    if (member_of(root, "geography_json").kind != Kind::missing) return add_geography(root);
    add_features(root);
  }

  void add_geography(const JsonSpan& geography) {
    geography_name_ = text_of(member_of(geography, "name"));
    const JsonSpan features = member_of(geography, "geography_json");
    if (features.kind == Kind::missing) return fail("an MDS geography has no \"geography_json\"");
    add_features(features);
  }

  void add_features(const JsonSpan& root) {
    const auto add = [this](const JsonSpan& each) { add_feature(each); };
    check_crs(root);
    if (root.kind == Kind::array) {
      each_element(root, "the document", add);
    } else if (text_of(member_of(root, "type")) == "FeatureCollection") {
      each_element(member_of(root, "features"), "\"features\"", add);
    } else {
      add(root);
    }
  }

  void fail(BytesView cause) {
    if (!error_) error_ = feature_.error(cause);
  }

  template <class Visitor>
  void each_element(const JsonSpan& array, BytesView what, const Visitor& visit) {
    if (array.kind != Kind::array) return fail(Bytes{what} + " must be an array");
    JsonWalk walk{array.raw};
    for (JsonWalk::Entry each; !error_ && walk.next(each);) visit(each.value);
  }

  void check_crs(const JsonSpan& object) {
    const Bytes name =
        text_of(member_of(member_of(member_of(object, "crs"), "properties"), "name"));
    // WGS 84, and the European and North American systems, which differ less than a fix does.
    for (const BytesView known : {"CRS84", "4326", "4979", "4258", "4269"}) {
      if (name.empty() || name.ends_with(known)) return;
    }
    fail("the coordinate system is " + excerpt(name) + "; export the file as WGS 84 (EPSG:4326)");
  }

  void add_feature(const JsonSpan& feature) {
    feature_ = {{}, feature_.feature + 1};
    const JsonSpan properties = member_of(feature, "properties");
    Bytes name = name_in(member_of(properties, "name"));
    if (name.empty()) name = text_of(member_of(properties, "title"));
    if (name.empty()) name = geography_name_;
    if (name.empty()) name = text_of(member_of(properties, "id"));
    if (name.empty()) name = text_of(member_of(feature, "id"));
    if (name.size() > feature_name_bytes_max) return fail("the name is longer than 256 bytes");
    feature_.name = std::move(name);
    radius_m_ = number_of(member_of(properties, "radius"));
    const bool is_bare = text_of(member_of(feature, "type")) != "Feature";
    const JsonSpan geometry = is_bare ? feature : member_of(feature, "geometry");
    if (geometry.kind != Kind::missing) add_geometry(geometry, 0);
  }

  void add_geometry(const JsonSpan& geometry, int depth) {
    const Bytes type = text_of(member_of(geometry, "type"));
    const JsonSpan coordinates = member_of(geometry, "coordinates");
    if (type == "Polygon") {
      add_polygon(coordinates);
    } else if (type == "MultiPolygon") {
      each_element(coordinates, "\"coordinates\"",
                   [this](const JsonSpan& each) { add_polygon(each); });
    } else if (type == "Point" || type == "Circle") {
      add_circle(coordinates, radius_m_ ? radius_m_ : number_of(member_of(geometry, "radius")));
    } else if (type == "MultiPoint") {
      each_element(coordinates, "\"coordinates\"",
                   [this](const JsonSpan& each) { add_circle(each, radius_m_); });
    } else if (type == "GeometryCollection") {
      if (depth == collection_depth_max)
        return fail("geometry collections can nest at most 4 levels");
      each_element(member_of(geometry, "geometries"), "\"geometries\"",
                   [&](const JsonSpan& each) { add_geometry(each, depth + 1); });
    } else if (type == "LineString" || type == "MultiLineString") {
      fail("a " + type + " has no area; draw a polygon, or remove the line");
    } else {
      fail((type.empty()
                ? "\"type\" is missing"
                : "the type '" + repair_utf8(type.substr(0, 60)) + "' is not supported here") +
           Bytes{"; expected a GeoJSON Feature, Polygon, MultiPolygon, or Point with a radius"});
    }
  }

  void add_circle(const JsonSpan& centre, std::optional<double> radius_m) {
    // Some tools save a circle without its radius, so a bare point is not skipped as a marker.
    if (!radius_m)
      return fail(
          "a Point needs the property \"radius\", a number of metres; add it, or remove the point");
    if (*radius_m <= 0 || *radius_m > radius_m_max)
      return fail("the radius must be above 0 and at most 1,000,000 metres");
    ZoneShape& circle = add_shape();
    circle.centre = read_position(centre);
    circle.centre.lon -= world_offset(circle.centre.lon);
    circle.radius_m = *radius_m;
  }

  void add_polygon(const JsonSpan& coordinates) {
    std::vector<GeoRing> rings;
    each_element(coordinates, "the \"coordinates\" of a polygon",
                 [&](const JsonSpan& each) { rings.push_back(read_ring(each)); });
    if (error_ || rings.empty()) return;
    const double offset = world_offset(std::ranges::min(rings[0], {}, &GeoPoint::lon).lon);
    for (GeoRing& ring : rings) {
      for (GeoPoint& point : ring) point.lon -= offset;
    }
    add_shape().rings = std::move(rings);
  }

  ZoneShape& add_shape() {
    if (shapes_.size() == zone_shapes_max)
      fail("a zone can have at most 50,000 polygons and circles");
    return shapes_.emplace_back(feature_);
  }

  GeoRing read_ring(const JsonSpan& positions) {
    GeoRing ring;
    const auto extend = [&](GeoPoint point) {
      const double span = ring.empty() ? 0 : std::abs(point.lon - ring.back().lon);
      if (span > 180 && span != 360) {
        fail("the edge to " + position_json(point) +
             " spans more than 180 degrees of longitude; "
             "split the polygon at the antimeridian, or add a corner");
      }
      if (ring.empty() || point != ring.back()) ring.push_back(point);
    };
    each_element(positions, "a ring", [&](const JsonSpan& each) { extend(read_position(each)); });
    if (!ring.empty()) extend(ring.front());
    if (ring.size() < 4) fail("a ring needs at least 3 corners");
    // An edge from 180 to -180 is a side of a box around the world, unless the ring turns back
    // there.
    for (std::size_t i = 1; i < ring.size(); ++i) {
      const GeoPoint before = ring[i == 1 ? ring.size() - 2 : i - 2];
      if (std::abs(ring[i].lon - ring[i - 1].lon) == 360 && before.lon != ring[i - 1].lon &&
          std::abs(ring[i].lat) != 90)
        fail("the edge to " + position_json(ring[i]) +
             " crosses the antimeridian; split the polygon there");
    }
    return ring;
  }

  GeoPoint read_position(const JsonSpan& position) {
    if (++points_ > zone_points_max) fail("a zone can have at most 500,000 points; simplify it");
    std::optional<double> lon, lat;
    std::size_t count = 0;
    each_element(position, "each position, such as [126.97,37.56],", [&](const JsonSpan& each) {
      if (++count == 1) lon = number_of(each);
      if (count == 2) lat = number_of(each);
    });
    if (!lon || !lat) {
      fail(excerpt(position.raw) + " is not a valid position: expected [longitude, latitude]");
    } else if (std::abs(*lon) > 900 || std::abs(*lat) > 180) {
      fail(excerpt(position.raw) + " is not in degrees; export the file as WGS 84 (EPSG:4326)");
    } else if (std::abs(*lat) > 90) {
      fail(excerpt(position.raw) + " has a latitude beyond 90; GeoJSON puts the longitude first");
    } else {
      return {*lat, *lon};
    }
    return {};
  }

  std::vector<ZoneShape> shapes_;
  ZoneShape feature_;               // The name and place of the feature that is being read.
  std::optional<double> radius_m_;  // Its property.
  Bytes geography_name_;            // Of MDS. It names the features that have no name.
  std::size_t points_ = 0;
  std::optional<Error> error_;
};

}  // namespace

Error ZoneShape::error(BytesView cause) const {
  if (feature == 0) return {Errc::invalid, Bytes{cause}};
  const Bytes named = name.empty() ? "" : " ('" + repair_utf8(name) + "')";
  return {Errc::invalid, "feature " + std::to_string(feature) + named + ": " + Bytes{cause}};
}

Result<std::vector<ZoneShape>> read_geojson(BytesView saved) {
  if (saved.size() > zone_bytes_max)
    return Error{Errc::invalid, "the GeoJSON is larger than 16 MiB"};
  const Result<Bytes> text = decode_saved_text(saved);
  if (!text) return text.error();
  if (text->starts_with('<') || text->starts_with("PK"))
    return Error{Errc::invalid,
                 "this is XML or a ZIP archive, such as KML or KMZ; convert it to GeoJSON"};
  const JsonSpan root = whole_json(*text);
  if (root.kind == JsonSpan::Kind::missing)
    return Error{Errc::invalid,
                 "the GeoJSON is not valid JSON: " + describe_json_fault(*text).value_or("")};
  return GeoJsonReader{}.read(root);
}

Bytes position_json(GeoPoint point) {
  return "[" + decimal_text(point.lon) + "," + decimal_text(point.lat) + "]";
}

Bytes feature_json(BytesView zone, const ZoneShape& shape) {
  JsonObjectWriter feature, properties, geometry;
  properties.text("zone", zone);
  properties.text("name", repair_utf8(shape.name));
  if (shape.rings.empty()) {
    properties.raw("radius", decimal_text(shape.radius_m));
    geometry.text("type", "Point");
    geometry.raw("coordinates", position_json(shape.centre));
  } else {
    Bytes rings;
    for (const GeoRing& ring : shape.rings) {
      rings += rings.empty() ? "[[" : ",[";
      for (const GeoPoint point : ring) rings += position_json(point) + ",";
      rings.back() = ']';
    }
    geometry.text("type", "Polygon");
    geometry.raw("coordinates", rings + "]");
  }
  feature.text("type", "Feature");
  feature.raw("properties", properties.finish());
  feature.raw("geometry", geometry.finish());
  return feature.finish();
}

}  // namespace naru::broker
