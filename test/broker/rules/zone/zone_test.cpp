// test/broker/rules/zone/zone_test.cpp
//
// Goal: each form of GeoJSON gives the same area, and a bad one is refused with its cause.
// Method: examples. test/system/trips compares random shapes with shapely.

#include "broker/rules/zone/zone.hpp"

#include <catch2/catch.hpp>

#include "broker/rules/zone/geojson.hpp"

namespace naru::broker::zone_test {

using enum ZoneSide;

const Bytes square = "[[10,60],[11,60],[11,61],[10,61],[10,60]]";
const Bytes clockwise = "[[10,60],[10,61],[11,61],[11,60],[10,60]]";
const Bytes hole = "[[10.4,60.4],[10.6,60.4],[10.6,60.6],[10.4,60.6]]";
const Bytes point = R"({"type":"Point","coordinates":[10,60]})";

Bytes polygon(const Bytes& rings) { return R"({"type":"Polygon","coordinates":[)" + rings + "]}"; }
Bytes feature(const Bytes& geometry, const Bytes& properties = "null") {
  return R"({"type":"Feature","properties":)" + properties + R"(,"geometry":)" + geometry + "}";
}
Bytes collection(const Bytes& features) {
  return R"({"type":"FeatureCollection","features":[)" + features + "]}";
}
Bytes group(const Bytes& geometry) {
  return R"({"type":"GeometryCollection","geometries":[)" + geometry + "]}";
}
Bytes repeated(const Bytes& element, std::size_t count) {
  Bytes list = element;
  while (--count != 0) list.append(",").append(element);
  return list;
}

ZoneSet zones_of(const Bytes& geojson, double margin_m = 0) {
  ZoneSet zones;
  zones.put("z", Zone::parse(geojson, margin_m).value());
  return zones;
}

TEST_CASE("Each form of a polygon has the same area", "[zone]") {
  const Bytes plain = polygon(square + "," + hole);
  const std::vector<Bytes> forms{
      plain,
      "\xef\xbb\xbf" + plain + "\r\n",
      polygon(clockwise + "," + hole),
      polygon(square + "," + hole + "," + hole),
      polygon(R"([[10,60,0],[11,60,0],[11,60,0],["11","61"],[10,61,0]],)" + hole),
      R"({"coordinates":[[)" + square + "," + hole + R"(]],"type":"MultiPolygon"})",
      "[" + feature(plain) + "]",
      collection(feature("null") + "," + feature(group(plain))),
      zones_of(plain).shapes_json({}, 1)};
  for (const Bytes& form : forms) {
    INFO(form);
    const ZoneSet zones = zones_of(form);
    for (const GeoPoint each : {GeoPoint{60.2, 10.4}, {60, 10}, {60.5, 11}, {60.4, 10.5}})
      CHECK(zones.locate("z", each) == inside);
    for (const GeoPoint each : {GeoPoint{60.5, 10.5}, {61.00001, 10}, {10.2, 60.2}})
      CHECK(zones.locate("z", each) == outside);
  }
}

TEST_CASE("A margin is in metres in every direction", "[zone]") {
  // At 60 degrees, 0.001 degrees are 111 m of latitude and 56 m of longitude.
  const ZoneSet zones = zones_of(polygon(square + "," + hole), 60);
  CHECK(zones.locate("z", {60.01, 9.999}) == in_margin);
  CHECK(zones.locate("z", {60.01, 9.999}, 50) == outside);
  CHECK(zones.locate("z", {59.999, 10.5}) == outside);
  CHECK(zones.locate("z", {59.999, 10.5}, 112) == in_margin);
  CHECK(zones.locate("z", {60.4005, 10.5}) == in_margin);
  const ZoneSet circle = zones_of(feature(point, R"({"radius":"100"})"), 20);
  CHECK(circle.locate("z", {60, 10.0017}) == inside);
  CHECK(circle.locate("z", {60.001, 10}) == in_margin);
  CHECK(circle.locate("z", {60, 10.0022}) == outside);
  CHECK_FALSE(Zone::parse(polygon(square), -1).has_value());
  CHECK_FALSE(Zone::parse(polygon(square), 10'001).has_value());
}

TEST_CASE("A zone can cross the antimeridian", "[zone]") {
  for (const char* ring :
       {"[[179,1],[181,1],[181,2],[179,2]]", "[[-181,1],[-179,1],[-179,2],[-181,2]]"}) {
    const ZoneSet zones = zones_of(polygon(ring));
    CHECK(zones.locate("z", {1.5, 179.5}) == inside);
    CHECK(zones.locate("z", {1.5, -179.5}) == inside);
    CHECK(zones.locate("z", {1.5, 0}) == outside);
    CHECK(Zone::parse(zones.shapes_json({170, 0, -170, 5}, 9)).has_value());
    CHECK_FALSE(Zone::parse(zones.shapes_json({-170, 0, 170, 5}, 9)).has_value());
  }
}

TEST_CASE("A feature is found by its name", "[zone]") {
  const ZoneSet zones = zones_of(collection(feature(polygon(square), R"({"Name":"a/b"})") + "," +
                                            feature(polygon(hole), R"({"id":7})")));
  CHECK(zones.locate("z/a/b", {60.1, 10.1}) == inside);
  CHECK(zones.locate("z/7", {60.1, 10.1}) == outside);
  for (const char* unknown : {"y", "z/", "z/a"}) {
    CHECK_FALSE(zones.locate(unknown, {60.1, 10.1}));
    CHECK_FALSE(zones.check_reference(unknown).empty());
  }
  CHECK(zones.shapes_json({}, 1).ends_with(R"("truncated":true})"));
  CHECK(zones.shapes_json({}, 2).ends_with(R"("truncated":false})"));
}

TEST_CASE("A bad zone is refused with the cause", "[zone]") {
  Bytes zigzag = "[[9,-1]";
  for (int i = 0; i < 6'000; ++i) zigzag += "," + position_json({i % 2 * 1.0, i % 2 + i * 1e-5});
  const std::vector<std::pair<Bytes, Bytes>> cases{
      {"{,}", "line 1, column 2"},
      {Bytes(100'000, '['), "not valid JSON"},
      {"<?xml?><kml/>", "KML"},
      {collection(""), "no polygon"},
      {R"({"type":"Topology"})", "Topology"},
      {R"({"type":"LineString"})", "no area"},
      {R"({"crs":{"properties":{"name":"EPSG:3857"}}})", "is EPSG:3857"},
      {feature(point, R"({"name":"gate"})"), "feature 1 ('gate'): a Point needs"},
      {feature(point, R"({"radius":1e999})"), "at most 1,000,000"},
      {polygon("[[37,127]]"), "longitude first"},
      {polygon("[[953000,1952000]]"), "not in degrees"},
      {polygon("[1,2],[3,4]"), "must be an array"},
      {polygon("[[1]]"), "not a valid position"},
      {polygon("[[1,1],[2,2],[1,1]]"), "3 corners"},
      {polygon("[[1,1],[2,2],[3,3]]"), "no area"},
      {polygon("[[1,1],[2,2],[2,1],[1,2]]"), "crosses itself"},
      {polygon(hole + "," + square), "hole 1 is outside"},
      {polygon("[[179,1],[-179,1],[-179,2]]"), "antimeridian"},
      {polygon("[[179,1],[180,1],[-180,1],[-179,1],[-179,2],[-180,2],[180,2],[179,2]]"),
       "antimeridian"},
      {polygon(zigzag + "]"), "side by side"},
      {group(group(group(group(group(point))))), "4 levels"},
      {polygon("[" + repeated("[1,1]", zone_points_max + 1) + "]"), "500,000 points"},
      {group(repeated(polygon(square), zone_shapes_max + 1)), "50,000 polygons"},
      {Bytes(zone_bytes_max + 1, ' '), "16 MiB"}};
  for (const auto& [geojson, cause] : cases) {
    const auto zone = Zone::parse(geojson);
    CHECK_THAT(zone ? "accepted" : zone.error().text, Catch::Contains(cause));
  }
}

}  // namespace naru::broker::zone_test
