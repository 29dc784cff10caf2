// test/broker/sink/source_record_test.cpp
//
// Goal: a record's topic is what the template makes of key and value, and what cannot be published
// to says why. Method: a table.

#include "broker/sink/source_record.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::source_record_test {

TEST_CASE("A source's topic is made of the record's key and its value", "[source]") {
  struct Row {
    std::string text;
    Bytes key, payload, topic, fault;
  };
  const Row rows[] = {
      {"cars/${key}/inbox", "D-1", "raw", "cars/D-1/inbox", ""},
      {"${key}/${key}", "a", "", "a/a", ""},
      {"cars/${device.no}", "", R"({"device":{"no":7}})", "cars/7", ""},
      {"cars/${device}", "k", "{}", "", "device"},
      {"cars/${device}", "k", "no json", "", "JSON"},
      {"cars/${key}", "a/#", "", "", "not a valid MQTT topic name"},
      {"cars/${key}", "", "", "", "no topic"},
      {"${key}", "$SYS/x", "", "", "the broker's own"},
  };
  for (const Row& row : rows) {
    CAPTURE(row.text, row.key, row.payload);
    TextFault none;
    const auto topic = SourceTopic::parse(row.text, none);
    REQUIRE(topic.has_value());
    const SourceTopic::Made made = topic->make({"id", "orders", row.key, row.payload, 0});
    CHECK(made.topic == row.topic);
    CHECK(made.fault.empty() == row.fault.empty());
    CHECK(made.fault.find(row.fault) != Bytes::npos);
  }
}

TEST_CASE("What is wrong with a source's topic is told with its place", "[source]") {
  struct Row {
    const char* text;
    std::size_t at;
    const char* fault;
  };
  const Row rows[] = {
      {"cars/${", 5, "has no '}'"},
      {"${key}/${key}/${a b}", 18, "not b"},
      {"cars/#", 0, "not a valid topic to publish to"},
  };
  for (const Row& row : rows) {
    CAPTURE(row.text);
    TextFault fault;
    CHECK_FALSE(SourceTopic::parse(row.text, fault).has_value());
    CHECK(fault.at == row.at);
    CHECK(fault.text.find(row.fault) != Bytes::npos);
  }
}

}  // namespace naru::broker::source_record_test
