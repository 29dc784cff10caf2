// test/broker/config/rule_options_test.cpp
//
// Goal: what is wrong in a rule section is told where it stands. Method: configurations with one
// fault each.

#include <catch2/catch.hpp>

#include "broker/config/config_file.hpp"

namespace naru::broker::rule_options_test {

TEST_CASE("An expression that is wrong is told with its column", "[config]") {
  const auto told = [](const std::string& line) {
    const std::string text = "stream s\nrule x\nto s\nfrom q\n" + line + "\n";
    std::string all;
    for (const Problem& each : parse_config({"a.conf", text}).problems) all += to_string(each);
    return all;
  };
  using Catch::Contains;
  CHECK_THAT(told("select *, speed +"),
             Contains("a.conf:5: error: select, column 18: expected a value here, at the end"));
  CHECK_THAT(told("where  speed > > 3"), Contains("where, column 16: expected a value, not >"));
  CHECK_THAT(told("key x${vin"), Contains("key, column 6: this '${' has no '}'"));
  CHECK_THAT(told("pace   1s"), Contains("a.conf:5: error: pace, column 8: rule x: pace requires"));
  CHECK_THAT(told("select b\npayload raw"),
             Contains("payload, column 9: rule x: with payload raw"));
  CHECK_THAT(
      told("where lookup('vin') = 1"),
      Contains("a.conf:5: error: where, column 7: rule x: lookup('vin'): it has no 'lookup"));
  CHECK_THAT(told("rule y\nfrom a\nto nowhere"),
             Contains("a.conf:7: error: to, column 4: 'nowhere' is not a defined stream: add"));
  CHECK_THAT(told("select a\nsplit b"),
             Contains("a.conf:6: error: split, column 7: rule x: select leaves"));
  CHECK_THAT(told("from a/#/b"),
             Contains("a.conf:5: error: from, column 6: not a valid MQTT topic filter"));
  CHECK_THAT(told("payload xml"), Contains("a.conf:5: error: payload, column 9: cannot be 'xml'"));
}

TEST_CASE("Payloads that a sink could not read are told before they come", "[config]") {
  struct Row {
    const char* rule;
    const char* sink;
    bool is_wrong;
  };
  const Row row = GENERATE(values<Row>({
      {"payload cbor", "topic t-${type}", true},
      {"payload msgpack", "topic t-${type}", true},
      {"payload cbor", "topic t-${client_id}", false},
      {"payload cbor\nselect *", "topic t-${type}", false},
      {"payload cbor\nsplit samples", "topic t-${type}", false},
      {"payload raw", "topic t-${type}", false},
  }));
  CAPTURE(row.rule, row.sink);
  const std::string text = "allow_anonymous true\nstream s\nrule x\nto s\nfrom q\n" +
                           std::string{row.rule} + "\nsink kafka k\nfrom s\nbrokers b\n" + row.sink;
  const ConfigOutcome outcome = parse_config({"a.conf", text});
  CHECK(outcome.ok() != row.is_wrong);
  if (row.is_wrong) {
    CHECK_THAT(to_string(outcome.problems.front()),
               Catch::StartsWith("a.conf:3: error: rule x stores payloads unparsed"));
  }
}

}  // namespace naru::broker::rule_options_test
