// test/broker/app/reload/definition_book_test.cpp
#include "broker/app/reload/definition_book.hpp"

#include <catch2/catch.hpp>

#include "broker/fleet/alert/alert_set.hpp"
#include "broker/rules/rule.hpp"

namespace naru::broker::definition_book_test {
namespace {

const Bytes square =
    R"({"geojson":{"type":"Polygon","coordinates":[[[0,0],[1,0],[1,1],[0,1],[0,0]]]}})";

struct Book {
  Config file;
  DefinitionBook book;
  storage::Definitions records;

  DefinitionBook::Changes put(const Bytes& key, const Bytes& json) {
    json.empty() ? records.erase(key) : records.put(key, json);
    const DefinitionBook::Changes changes = book.use_records(records, file);
    book.publish_problems({});
    return changes;
  }
  const Config& config() const { return book.merged().config; }
  const ZoneSet& zones() const { return book.merged().definitions.zones().in_force(); }
};

TEST_CASE("a change of a definition leaves the others as they were parsed") {
  Book node;
  node.put("$zone/depot", square);
  node.put("$rule/state", R"({"from":"a","to":"$state"})");
  node.put("$alert/away", R"x({"when":"not in_zone('depot')"})x");
  const Zone* const depot = node.zones().all().find("depot");
  const auto* const rule = node.book.merged().definitions.rules().find("state");

  std::size_t merges = 0;
  for (int i = 0; i < 100; ++i) {
    const Bytes name = std::to_string(i);
    for (const char* const kind : {"$zone/", "$user/", "$acl/", "$token/"})
      merges += node.put(kind + name, square).has_config ? 1U : 0U;
  }
  CHECK(merges == 0);
  CHECK(node.put("$stream/s", "{}").has_config);
  CHECK(node.zones().all().size() == 101);
  CHECK(node.zones().all().find("depot") == depot);
  CHECK(node.book.merged().definitions.rules().find("state") == rule);

  CHECK_FALSE(node.book.check(storage::zone_kind, "depot", "", node.file).has_value());
  CHECK(node.put("$zone/depot", "").has_config);
  CHECK(node.book.problems().contains("$alert/away"));
}

TEST_CASE("a definition that cannot be loaded has a problem until it is deleted") {
  const Bytes key =
      GENERATE("$rule/x", "$stream/x", "$sink/x", "$alert/x", "$trip/x", "$zone/x", "$token/x");
  const Bytes json = GENERATE(R"({"later_option":1})", "[");
  Book node;
  node.put(key, json);
  CHECK(node.book.problems().size() == 1);
  CHECK(node.book.problems().contains(key));
  node.put(key, "");
  CHECK(node.book.problems().empty());
}

TEST_CASE("the substitute of a definition gives up nothing") {
  Book node;
  node.put("$stream/s", R"({"retention":"30d","later_option":1})");
  node.put("$rule/r", R"({"from":["a/+","b"],"to":"s","key":"${topic[1]}","later_option":1})");
  node.put("$rule/unreadable", "[");
  node.put("$rule/without_stream", R"({"from":"c","to":"gone"})");
  node.put("$alert/low", R"({"when":"later_function() > 1"})");

  for (const char* const name : {"s", "gone"}) {
    const auto stream = std::ranges::find(node.config().streams, name, &StreamConfig::name);
    REQUIRE(stream != node.config().streams.end());
    CHECK(stream->retention > std::chrono::years{99});
    CHECK(stream->retention_bytes == 0);
  }
  const std::vector<RuleConfig>& rules = node.config().rules;
  REQUIRE(rules.size() == 3);
  CHECK(rules[0].from == std::vector<std::string>{"a/+", "b"});
  CHECK(rules[1].from == std::vector<std::string>{"#"});
  const Rule rule = make_rule(text_of(rules[0])).value();
  storage::MessageView message;
  message.topic = "a/car";
  message.payload = "{}";
  CHECK(is_dead(rule.judge(message, nullptr).note));
  CHECK(rule.device_of(message, nullptr) == "car");
  CHECK(compile_alerts(node.config().alerts, {}).value()->unloaded() == std::vector<Bytes>{"low"});
}

}  // namespace
}  // namespace naru::broker::definition_book_test
