// test/broker/rules/expression_test.cpp
//
// Goal: an expression says what its text means, and one that means nothing is refused at the place
// that is wrong. Method: tables of texts over one message.

#include "broker/rules/expression.hpp"

#include <catch2/catch.hpp>

#include "broker/mqtt/properties.hpp"
#include "broker/rules/expression_parser.hpp"
#include "broker/rules/functions.hpp"

namespace naru::broker::expression_test {
namespace {

constexpr BytesView payload =
    R"({"speed":30,"limit":50.5,"name":"Ray","big":9007199254740993,"on":true,"none":null,)"
    R"("position":{"lat":37.5665,"lon":126.978},"samples":[1,2,3],"odd name":7,"text":"12",)"
    R"("at":"2026-11-22T09:00:00+09:00","price":12.50,"in":5})";

struct Said {
  Bytes value;  // As JSON.
  Bytes fault;
};

// A fault of the text begins with its place.
Said evaluate(BytesView text) {
  FieldList fields;
  ExpressionParser parser{text, fields};
  const Expression expression = parser.expression();
  parser.end();
  if (parser.fault()) {
    return {{}, std::to_string(parser.fault()->at) + ": " + parser.fault()->text};
  }
  std::vector<JsonSpan> found(fields.paths().size());
  REQUIRE(scan_json(payload, fields.paths(), found));
  storage::MessageView message;
  message.topic = "vehicles/car-7/report";
  message.sender = "car-7";
  message.qos = 1;
  message.stamp.received_at = 1'763'769'600'123;
  message.properties = BytesView{"\x03\0\4json\x09\0\1\xff\x26\0\4unit\0\3kmh", 23};
  message.user = "alice";
  message.expires_in = 90;
  Texts texts;
  Scope scope{message, found, texts};
  Said said;
  append_json(said.value, expression.evaluate(scope));
  if (scope.fault) said = {{}, *scope.fault};
  return said;
}

struct Row {
  BytesView text, value;
};
const Row meanings[] = {
    // Sources.
    {"speed", "30"},
    {"price", "12.50"},
    {"big", "9007199254740993"},
    {"position.lat", "37.5665"},
    {"position", R"({"lat":37.5665,"lon":126.978})"},
    {"samples[1]", "2"},
    {"samples[9]", "null"},
    {R"("odd name")", "7"},
    {R"("in" + 1)", "6"},
    {"topic", R"("vehicles/car-7/report")"},
    {"topic[1]", R"("car-7")"},
    {"topic[5]", "null"},
    {"client_id", R"("car-7")"},
    {"qos", "1"},
    {"retain", "false"},
    {"property('unit')", R"("kmh")"},
    {"property('other')", "null"},
    {"property('content_type')", R"("json")"},
    {"property('correlation_data')", R"("/w==")"},
    {"username", R"("alice")"},
    {"property('message_expiry_interval') - 1", "89"},
    {"received_at()", "1763769600123"},
    {"'it''s'", R"("it's")"},
    // Arithmetic.
    {"1 + 2 * 3", "7"},
    {"(1 + 2) * 3", "9"},
    {"10 - 3 - 2", "5"},
    {"7 / 2", "3.5"},
    {"7 % 4", "3"},
    {"-speed", "-30"},
    {"- - 2", "2"},
    {"1.5 + 1.5", "3"},
    {"speed / 0", "null"},
    {"speed % 0", "null"},
    {"9223372036854775807 + 1", "9223372036854775808"},
    // Numbers that no double holds.
    {"18446744073709551617", "18446744073709551617"},
    {"-18446744073709551617", "-18446744073709551617"},
    {"- -9223372036854775808", "9223372036854775808"},
    {"-0.12345678901234567890123", "-0.12345678901234567890123"},
    {"abs(-big)", "9007199254740993"},
    {"round(big, 2)", "9007199254740993"},
    {"floor(18446744073709551617)", "18446744073709551617"},
    {"max(18446744073709551616, 18446744073709551617)", "18446744073709551617"},
    {"number('1e999')", "1e999"},
    {"number('1e999') + 1", "null"},
    {"1e999 > 1e998", "true"},
    {"18446744073709551617 = 18446744073709551616", "false"},
    {"9223372036854775807 < 9223372036854775808", "true"},
    {"0.10000000000000001 = 0.1", "true"},
    {"1.50", "1.5"},
    // Versions.
    {"'1.10.0' > '1.9.0'", "true"},
    {"'v1.9.0' < '1.10.0'", "true"},
    {"'1.10.0-rc1' < '1.10.0'", "true"},
    {"'1.10' > '1.9.2'", "true"},
    {"'1.10' >= '1.10.0' and '1.10' <= '1.10.0'", "true"},
    {"'1.10' = '1.10.0' or 'v1.10.0' in ('1.10.0')", "false"},
    {"'1.25' < '1.3' and '10' < '9' and 'car10' < 'car9'", "true"},
    {"'1.10.0' < 'unknown' and '' < '1.10.0'", "true"},
    // Comparison and logic.
    {"speed > 20 and speed < 50", "true"},
    {"speed >= 30.0", "true"},
    {"speed = 30", "true"},
    {"speed == 30 or nothing > 1", "true"},
    {"name = 'Ray'", "true"},
    {"name <> 'Ray'", "false"},
    {"name < 'S'", "true"},
    {"speed = '30'", "false"},
    {"not speed > 20", "false"},
    {"not not on", "true"},
    {"on and not retain", "true"},
    {"name in ('Ray', 'Leaf')", "true"},
    {"speed not in (1, 2, 3)", "true"},
    {"name like 'R%'", "true"},
    {"name like '_ay'", "true"},
    {"name like 'a%'", "false"},
    {"name like '%a%'", "true"},
    {"name not like '%z%'", "true"},
    {"client_id like 'car%7%'", "true"},
    // null.
    {"none", "null"},
    {"nothing", "null"},
    {"nothing + 1", "null"},
    {"nothing > 1", "null"},
    {"nothing = null", "true"},
    {"nothing is null", "true"},
    {"speed is not null", "true"},
    {"nothing != 5", "true"},
    {"nothing in (1, null)", "true"},
    {"nothing > 1 and false", "false"},
    {"nothing > 1 and true", "null"},
    {"nothing > 1 or true", "true"},
    {"not nothing", "null"},
    {"nothing like 'a'", "null"},
    {"lower(nothing)", "null"},
    {"coalesce(nothing, none, 4)", "4"},
    {"if(nothing, 1, 2)", "2"},
    {"if(speed > 20, 'fast', speed + name)", R"("fast")"},
    // Functions.
    {"distance(37.5665, 126.978, 37.5665, 126.978)", "0"},
    {"round(distance(position.lat, position.lon, 35.1796, 129.0756) / 1000)", "325"},
    {"round(2.345, 2)", "2.35"},
    {"round(2.5)", "3"},
    {"floor(-2.5)", "-3"},
    {"abs(-3)", "3"},
    {"min(3, speed, 4)", "3"},
    {"max(3, limit)", "50.5"},
    {"upper(name)", R"("RAY")"},
    {"starts_with(client_id, 'car-')", "true"},
    {"ends_with(client_id, 'car-')", "false"},
    {"contains(topic, '/car-')", "true"},
    {"substring('été', 1, 1)", R"("t")"},
    {"substring('abc', 1)", R"("bc")"},
    {"substring('abc', 9)", R"("")"},
    {"concat(name, '-', speed)", R"("Ray-30")"},
    {"length('été')", "3"},
    {"length(samples)", "3"},
    {"number(text) + 1", "13"},
    {"number(name)", "null"},
    {"parse_time(at)", "1795305600000"},
    {"parse_time('soon')", "null"},
    {"iso_time(received_at())", R"("2025-11-22T00:00:00.123Z")"},
    {"iso_time(0, '+09:00')", R"("1970-01-01T09:00:00.000+09:00")"},
    {"hour(0, '-01:30')", "22"},
    {"weekday(0)", "4"},
    {"weekday(-1)", "3"},
    {"lookup('x')", "null"},
};

}  // namespace

TEST_CASE("Expressions say what they mean", "[expression]") {
  for (const Row& row : meanings) {
    INFO(row.text);
    const Said said = evaluate(row.text);
    CHECK(said.fault == "");
    CHECK(said.value == row.value);
  }
}

TEST_CASE("What does not fit is told with the part that is wrong", "[expression]") {
  const Row rows[] = {
      {"name + 1", "name is text, not a number"},
      {"1 < name", "name is text, not a number"},
      {"name > 1", "name is text, not a number"},
      {"speed > 'fast'", "speed is a number, not text"},
      {"on > 1", "on is true or false, not a number"},
      {"speed and on", "speed is a number, not true or false"},
      {"not name", "name is text, not true or false"},
      {"speed like '3%'", "speed is a number, not text"},
      {"lower(position.lat)", "position.lat is a number, not text"},
      {"distance(1, 2, 3, name)", "name is text, not a number"},
      {"length(position)", "length() takes a text or an array"},
      {"-name", "name is text, not a number"},
  };
  for (const Row& row : rows) {
    INFO(row.text);
    CHECK(evaluate(row.text).fault == row.value);
  }
}

TEST_CASE("An expression cannot multiply the cost of a message", "[expression]") {
  const Bytes text = "'" + Bytes(600, 'a') + "b'";
  CHECK(evaluate(text + " like '%" + Bytes(30, 'a') + "b'").value == "true");
  CHECK(evaluate(text + " like '%" + Bytes(300, 'a') + "b'")
            .fault.starts_with("the pattern of like is too repetitive"));
}

TEST_CASE("An expression that is wrong is refused at its place", "[expression]") {
  const Row rows[] = {
      {"", "0: expected a value here, at the end"},
      {"speed >", "7: expected a value here, at the end"},
      {"speed > > 3", "8: expected a value, not >"},
      {"speed 3", "6: expected an operator or the end, not 3"},
      {"(speed > 3", "10: expected ) here, at the end"},
      {"speed and", "9: expected a value here, at the end"},
      {"speed > and", "8: expected a value, not and"},
      {"sped(3)", "0: there is no function sped()"},
      {"hour(1, 'KST')",
       "0: 'KST' is not a valid time zone: use a name such as 'Asia/Seoul', or an offset such as "
       "'+09:00'"},
      {"lookup(\"vehicle\")", "0: write lookup('COLUMN'): double quotes name a field"},
      {"property('topic_alias')", "0: cannot read the property topic_alias here"},
      {"1 + lower()", "4: write lower(TEXT)"},
      {"distance(1, 2, 3)", "0: write distance(LAT1, LON1, LAT2, LON2)"},
      {"if(1, 2)", "0: write if(CONDITION, THEN, ELSE)"},
      {"topic[x]", "6: expected a number, from 0, not x"},
      {"topic[1", "7: expected ] here, at the end"},
      {"topic[999]", "0: the topic level is too large"},
      {"name = 'Ray", "7: missing closing '"},
      {"name like pattern", "10: expected a pattern in single quotes, not pattern"},
      {"name in 'Ray'", "8: expected a list in parentheses, not 'Ray'"},
      {"a not b", "6: expected like or in after not, not b"},
      {"1.2.3", "0: 1.2.3 is not a valid number"},
      {"12km", "0: 12km is not a valid number"},
      {"a.", "2: expected a name here, at the end"},
      {"a ? b", "2: expected an operator or the end, not ?"},
  };
  for (const Row& row : rows) {
    INFO(row.text);
    CHECK(evaluate(row.text).fault == row.value);
  }
}

TEST_CASE("No prefix of an expression does harm", "[expression]") {
  constexpr BytesView text =
      R"(not (a.b[3]."x ""y""" + -1.5e3 >= if(b, 'it''s', lower(topic[1]))) or c not in (1, 'd'))";
  for (std::size_t n = 0; n <= text.size(); ++n) {
    FieldList fields;
    ExpressionParser parser{text.substr(0, n), fields};
    parser.expression();
    parser.end();
    INFO(text.substr(0, n));
    CHECK((!parser.fault() || parser.fault()->at <= n));
    if (n == text.size()) CHECK_FALSE(parser.fault());
  }
}

TEST_CASE("Expressions are bounded", "[expression]") {
  const auto brackets = [](std::size_t count) {
    return Bytes(count, '(') + "1" + Bytes(count, ')');
  };
  CHECK(evaluate(brackets(expression_depth_max - 1)).fault == "");
  CHECK(evaluate(brackets(expression_depth_max)).fault != "");
  CHECK(evaluate(brackets(100'000)).fault != "");
  Bytes sum = "1";
  for (std::size_t i = 0; i < expression_nodes_max + 1; ++i) sum += "+1";
  CHECK(evaluate(sum).fault.find("too long") != Bytes::npos);
  Bytes names = "a0";
  for (std::size_t i = 1; i <= scan_paths_max; ++i) names += "=1 or a" + std::to_string(i);
  CHECK(evaluate(names).fault.find("64 fields at most") != Bytes::npos);
}

TEST_CASE("Every function is written as its row says", "[expression]") {
  for (const FunctionRow& row : functions()) {
    INFO(row.name);
    CHECK(row.usage.starts_with(row.name));
    CHECK_FALSE(row.help.empty());
    const bool takes_more = row.usage.find('[') != BytesView::npos || row.usage.ends_with("...)");
    CHECK((row.most() > row.least()) == takes_more);
    for (std::size_t i = 0; i < row.most(); ++i) {
      CHECK(BytesView{"tna"}.find(row.kind_of(i)) != BytesView::npos);
    }
  }
}

}  // namespace naru::broker::expression_test
