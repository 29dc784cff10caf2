// test/broker/rules/table_join_test.cpp
//
// Goal: a message finds its row however the table was saved, and a number in a table equals that
// number in a payload. Method: a rule, a table and a payload in; the stored record out.
#include <catch2/catch.hpp>

#include "broker/rules/rule.hpp"

namespace naru::broker::table_join_test {
namespace {

// Returns the record, "-" if `where` leaves the message out, or the text of the dead letter.
Bytes joined(BytesView saved, BytesView payload, const Bytes& where = {}, BytesView key = {}) {
  const auto table = LookupTable::parse(saved, key);
  if (!table) return table.error().text;
  RuleText text;
  text.name = "r";
  text.key = "k";
  text.where = where;
  text.select = {"lookup('limit') as max"};
  text.has_table = true;
  text.table = &*table;
  const auto rule = make_rule(text);
  if (!rule) return rule.error().text;
  storage::MessageView message;
  message.sender = "V1";
  message.payload = payload;
  const Rule::Outcome outcome = rule->judge(message, &*table);
  return outcome.is_taken ? outcome.payload.value_or(outcome.note_text) : "-";
}

constexpr BytesView report = R"({"unit":"V1","speed":80})";

}  // namespace

TEST_CASE("A table gives the same row however it was saved", "[lookup]") {
  const auto* const saved =
      GENERATE("unit,limit\nV1 ,80\n", "unit, limit\nV1, 80\n", "unit;limit\r\nV1;80\r\n;\r\n",
               "Speed limits\n\nUNIT\tLimit\nV1\t80\nV2\t90\n", "CLIENT_ID,limit\nV1,80\n");
  CAPTURE(saved);
  CHECK(joined(saved, report) == R"({"max":"80"})");
}

TEST_CASE("A key column is named in any script and letter case", "[lookup]") {
  CHECK(joined("МАШИНА,limit\nV1,80\n", R"({"машина":"V1"})") == R"({"max":"80"})");
  CHECK(joined("차량 번호,limit\nV1,80\n", R"({"차량 번호":"V1"})") == R"({"max":"80"})");
  CHECK(joined("DEVICENO,limit\nV1,80\n", R"({"deviceNo":"V1"})") == R"({"max":"80"})");
}

TEST_CASE("The key of a JSON table does not depend on the order of its members", "[lookup]") {
  const auto* const saved =
      GENERATE(R"([{"unit":"V1","limit":80,"depot":3}])", R"([{"depot":3,"limit":80,"unit":"V1"}])",
               R"([{"limit":80,"unit":"V1"},{"unit":"V2","limit":80}])");
  CAPTURE(saved);
  CHECK(joined(saved, report) == R"({"max":80})");
  CHECK(joined(saved, R"({"limit":50,"unit":"V1"})") == R"({"max":80})");
  CHECK(joined(saved, R"({"unit":"V9"})") == R"({"max":null})");
}

TEST_CASE("A mistake in the key of a JSON table is reported, not bypassed", "[lookup]") {
  constexpr BytesView saved = R"([{"unit":"V1","limit":80},{"unit":"V1","limit":90}])";
  CHECK(joined(saved, report) == "r: lookup table: object 2: unit 'V1' is a duplicate");
  CHECK(joined(saved, report, {}, "unit") == "object 2: unit 'V1' is a duplicate");
}

TEST_CASE("A first member of distinct texts stays the key", "[lookup]") {
  constexpr BytesView saved =
      R"([{"limit":"A7","speed":80,"depot":3},{"limit":"A8","speed":100,"depot":3}])";
  CHECK(joined(saved, R"({"limit":"A7","speed":100})") == R"({"max":"A7"})");
  CHECK(joined(saved, R"({"limit":"A9","speed":100})") == R"({"max":null})");
  CHECK(joined(saved, R"({"depot":3})") == R"({"max":null})");
}

TEST_CASE("An empty row below the header does not make it a title", "[lookup]") {
  CHECK(joined("unit,limit\n\nV0,none\nV1,80\nV2,90\n", report) == R"({"max":"80"})");
}

TEST_CASE("lookup_key chooses the key column", "[lookup]") {
  CHECK(joined("limit,unit\n80,V1\n", report, {}, "Unit") == R"({"max":"80"})");
  CHECK(joined("limit,unit\n80,V1\n", report, {}, "id") ==
        "lookup_key 'id' is not among its columns, which are 'limit', 'unit'");
}

TEST_CASE("A table that is keyed by the client id needs no JSON payload", "[lookup]") {
  CHECK(joined(R"([{"client_id":"V1","plate":"A","limit":80}])", "\x01") == R"({"max":80})");
}

TEST_CASE("A number in a table equals that number in a payload", "[lookup]") {
  const auto* const where =
      GENERATE("speed = lookup('limit')", "lookup('limit') in (70, 80)", "lookup('limit') > 9",
               "lookup('limit') + 1 = 81", "max(lookup('limit'), 1) = 80", "lookup('limit') != 8");
  CAPTURE(where);
  CHECK(joined("unit,limit\nV1,80\n", report, where) == R"({"max":"80"})");
  CHECK(joined("unit;limit\nV1;80,0\n", report, where) == R"({"max":"80.0"})");
}

TEST_CASE("A cell is still text, and an identifier is no number", "[lookup]") {
  CHECK(joined("unit,limit\nV1,80\n", report, "lookup('limit') = '80'") == R"({"max":"80"})");
  CHECK(joined("unit,limit\nV1,080\n", report, "speed = lookup('limit')") == "-");
  CHECK(joined("unit,limit\n7.0,80\n", R"({"unit":7})") == R"({"max":"80"})");
  CHECK(joined("unit,limit\n007,80\n", R"({"unit":7})") == R"({"max":null})");
  CHECK(joined("unit,limit\n1.1,80\n", R"({"unit":"1.10"})") == R"({"max":null})");
}

}  // namespace naru::broker::table_join_test
