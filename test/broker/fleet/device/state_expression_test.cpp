// test/broker/fleet/device/state_expression_test.cpp
//
// Goal: in_zone() and tag() decide only on what is known, however a condition is written.
// Method: examples around a circle of 100 m with a margin of 50 m.

#include "broker/fleet/device/state_expression.hpp"

#include <catch2/catch.hpp>

#include "broker/fleet/device/state_condition.hpp"
#include "broker/rules/expression_parser.hpp"
#include "broker/rules/zone/zone.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker::state_expression_test {

using Catch::Contains;

struct Car {
  Car() {
    zones.put("depot",
              Zone::parse(R"({"type":"Point","coordinates":[10,50],"radius":100})", 50).value());
  }
  void report(const Bytes& patch, WallMillis at = 100'000) {
    StateUpdate update = parse_state_update(R"({"reported":)" + patch + "}").value();
    update.evidence = Evidence::of_arrival();
    state.merge(update, at, StateSection::Order::wins_ties);
  }
  Bytes guard(const Bytes& condition) const {
    return check_guard({condition, 10}, "car", state.reported, 100'000, 0, {&zones, &tags}).failure;
  }

  ZoneSet zones;
  Bytes tags = storage::encode_row(DeviceTags{{{"home", "depot"}, {"limit", "80"}}});
  DeviceState state;
};

TEST_CASE_METHOD(Car, "No way to ask about a zone decides in its margin", "[zone]") {
  for (const char* text :
       {"not in_zone('depot')", "in_zone('depot') = false", "in_zone(tag('home')) != true",
        "in_zone('depot') in (false)", "if(in_zone('depot'), 1, 2) = 2"}) {
    INFO(text);
    FieldList fields;
    const Expression expression = parse_state_expression(text, fields).value();
    const auto at = [&](std::optional<GeoPoint> point) {
      return DeviceScope{"car", {&zones, &tags}, point}.test(expression, {});
    };
    CHECK(at(GeoPoint{50, 10}) == false);
    CHECK(at(GeoPoint{50.002, 10}) == true);
    CHECK_FALSE(at(GeoPoint{50.001, 10}).has_value());
    CHECK_FALSE(at(std::nullopt).has_value());
  }
}

TEST_CASE_METHOD(Car, "A guard needs a known zone and a fresh fix", "[zone]") {
  CHECK_THAT(guard("not in_zone('depot')"), Contains("no fix"));
  report(R"({"lat":50,"lon":10,"home":{"lat":50,"lon":10}})", 1'000);
  report(R"({"lat":50})");
  CHECK_THAT(guard("in_zone('depot')"), Contains("the position was reported 99 s ago"));
  report(R"({"lon":10})");
  CHECK(guard("in_zone('depot')").empty());
  CHECK(guard("true or in_zone('yard')") == "there is no zone 'yard'");
  CHECK(guard("not in_zone(tag('limit'))") == "there is no zone '80'");
  state.reported.note_unmerged(100'000, false);
  CHECK_THAT(guard("in_zone('depot')"), Contains("not merged"));
  report(R"({"lat":0,"lon":0,"home":{"lat":50,"lon":10}})");
  CHECK_THAT(guard("in_zone('depot')"), Contains("no fix"));
}

TEST_CASE_METHOD(Car, "A tag is a string that can count as a number", "[zone]") {
  report(R"({"speed":80})");
  CHECK(guard("tag('limit') = '80' and speed = tag('limit') and 9 < tag('limit')").empty());
  CHECK(guard("tag('model') is null and speed < coalesce(tag('top'), 90)").empty());
  CHECK_THAT(guard("tag('model') != 'van'"), Contains("the tag model is not set"));
}

TEST_CASE_METHOD(Car, "A tag with a comma is a number if only one notation reads it", "[zone]") {
  report(R"({"load":1200.25})");
  for (const char* clear : {"1,200.25", "1.200,25", "1200,25"}) {
    tags = storage::encode_row(DeviceTags{{{"load", clear}}});
    CHECK(guard("load = tag('load')").empty());
  }
  tags = storage::encode_row(DeviceTags{{{"load", "1,200"}}});
  CHECK_FALSE(guard("load > tag('load')").empty());
}

TEST_CASE("Wrong calls of in_zone() and tag() are refused", "[zone]") {
  for (const char* text : {"in_zone()", "in_zone(depot)", "tag(\"a\")", "tag(1)",
                           "in_zone('a', -1)", "in_zone('a', 10001)", "in_zone('a', '5')"})
    CHECK_FALSE(StateCondition::parse(text).has_value());
  for (const char* text : {"in_zone('a')", "tag('a')"}) {
    FieldList of_rule;
    std::optional<Expression> expression;
    CHECK_THAT(parse_whole(text, of_rule, expression).value().text, Contains("only in conditions"));
  }
}

TEST_CASE_METHOD(Car, "A field is read from leaves as from their JSON", "[zone]") {
  report(R"({"a":{"b":[1,{"c":2}],"d":"x"},"ab":true})");
  FieldList fields;
  REQUIRE(parse_state_expression("coalesce(payload, a, a.b, a.b[1].c, a.d.e, a[0], ab, z)", fields)
              .has_value());
  const Bytes json = values_json(state.reported.leaves());
  for (const JsonPath& path : fields.paths()) {
    JsonSpan expected;
    Texts texts;
    REQUIRE(scan_json(json, {&path, 1}, {&expected, 1}));
    CHECK(read_state_field(state.reported.leaves(), path, texts).raw == expected.raw);
  }
}

}  // namespace naru::broker::state_expression_test
