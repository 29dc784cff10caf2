// test/broker/rules/element_rule_test.cpp
//
// Goal: the elements of a batch are filtered, selected and pivoted, and names can be computed.
// Method: rules judge single messages.

#include <catch2/catch.hpp>

#include "broker/rules/rule.hpp"

namespace naru::broker::element_rule_test {

struct RuleRig {
  Rule::Outcome judge(BytesView payload) const {
    storage::MessageView message;
    message.topic = "cars/7/v/speed";
    message.payload = payload;
    const Result<Rule> rule = make_rule(text);
    REQUIRE(rule.has_value());
    return rule->judge(message, text.table);
  }
  Bytes stored(BytesView payload) const { return judge(payload).payload.value_or(""); }

  RuleText text{"r", {"#"}, "s", "k", {}, {}, {}};
};

TEST_CASE_METHOD(RuleRig, "each_where keeps the rest of the envelope", "[rule]") {
  text.split = "s";
  text.each.where = "v > least";
  CHECK(stored(R"( {"s":[{"v":1},{"v":3}],"least":2})") == R"( {"s":[{"v":3}],"least":2})");
  CHECK_FALSE(judge(R"({"s":[{"v":1}],"least":2})").is_taken);
  CHECK(judge(R"({"s":[{"v":"x"}],"least":2})").note == StreamNote::wrong_type);
}

TEST_CASE_METHOD(RuleRig, "signals of one time become one record", "[rule]") {
  const LookupTable table = LookupTable::parse("id,name\n1,a\n2,b\n").value();
  text.has_table = true;
  text.table = &table;
  text.split = "s";
  text.each.select = {"t, unwrap(v) as ${lookup('name')}"};
  const Rule::Outcome outcome =
      judge(R"({"t":0,"s":[{"id":1,"v":1},{"id":1,"v":2,"t":5},{"id":2,"v":{"x":3}},)"
            R"({"id":2,"v":4},{"id":9,"v":5}]})");
  CHECK(outcome.payload == R"({"s":[{"t":0,"a":1,"b":3},{"t":5,"a":2},{"t":0,"b":4}]})");
  CHECK(outcome.findings.lookup_miss == "the lookup table has no row whose 'id' is '9'");
}

TEST_CASE_METHOD(RuleRig, "a bare value is named from its topic", "[rule]") {
  text.select = {"payload as ${topic_from(2, '.')}"};
  CHECK(stored("12.5") == R"({"v.speed":12.5})");
  CHECK(stored("a \"b\"") == R"({"v.speed":"a \"b\""})");
  CHECK(stored("") == R"({"v.speed":null})");
  CHECK(judge("{\"cut").note == StreamNote::not_json);
}

TEST_CASE_METHOD(RuleRig, "an index can be negative or computed", "[rule]") {
  text.select = {"s[-1].v, s[length(s) - 2] as b, s[-3] as c, topic[-1] as d, topic[-9] as e"};
  CHECK(stored(R"({"s":[1,{"v":2}]})") == R"({"v":2,"b":1,"c":null,"d":"speed","e":null})");
}

TEST_CASE_METHOD(RuleRig, "integers come from a binary payload", "[rule]") {
  text.stream = state_stream;
  text.select = {"uint_be(payload_hex(), 0, 8) as a, bits(uint_le(payload_hex(), 0, 8), 63) as b",
                 "int_be(payload_hex(), 1, 8) as cut"};
  CHECK(stored(Bytes(8, '\xff')) == R"({"a":18446744073709551615,"b":1,"cut":{}})");
}

}  // namespace naru::broker::element_rule_test
