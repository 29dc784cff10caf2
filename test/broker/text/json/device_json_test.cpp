// test/broker/text/json/device_json_test.cpp
//
// Goal: rules read what firmware sends: JSON with zero bytes or nan, binary payloads, and times in
// common spellings. Method: tables of inputs.
#include "broker/text/json/device_json.hpp"

#include <catch2/catch.hpp>

#include "broker/rules/rule.hpp"
#include "broker/text/time_text.hpp"

namespace naru::broker::device_json_test {
namespace {

using namespace std::string_literals;

Bytes repaired(BytesView payload) {
  const auto json = repair_device_json(payload);
  return json ? *json : json.error().text;
}

Rule::Outcome judged(const RuleText& text, BytesView payload) {
  storage::MessageView message;
  message.payload = payload;
  return make_rule(text).value().judge(message, nullptr);
}

}  // namespace

TEST_CASE("Firmware's JSON is repaired, and its strings are left alone", "[rule]") {
  CHECK(repaired("{\"a\":1}\r\n\0\0"s) == R"({"a":1})");
  CHECK(repaired("\xef\xbb\xbf[1]") == "[1]");
  CHECK(repaired("[nan, -NaN,inf,+Inf,-Infinity,ovf,-1]") == "[null, null,null,null,null,null,-1]");
  CHECK(repaired(R"({"nan":"a \" inf","b":nan})") == R"({"nan":"a \" inf","b":null})");
}

TEST_CASE("What is still not JSON is named by its byte in the payload", "[rule]") {
  CHECK(repaired("[nan,inf,x]") == "the payload is not JSON: unexpected 0x78 at byte 9");
  CHECK(repaired("{}\0x"s) == "the payload is not JSON: unexpected 0x00 at byte 2");
  CHECK(repaired("[1,\0"s) == "the payload is not JSON: it ends early at byte 3");
  CHECK(repaired("[info]") == "the payload is not JSON: unexpected 0x69 at byte 1");
  CHECK(repaired("") == "the payload is not JSON: it ends early at byte 0");
}

TEST_CASE("A rule that reads a repaired payload stores valid JSON", "[rule]") {
  RuleText text;
  text.name = "r";
  text.key = "${id}";
  const Rule::Outcome outcome = judged(text, "{\"id\":7,\"t\":nan}\0"s);
  CHECK(outcome.key == "7");
  CHECK(outcome.payload == R"({"id":7,"t":null})");
  CHECK_FALSE(judged(text, R"({"id":7})").payload);
}

TEST_CASE("A rule carries a binary payload as base64 or hex", "[rule]") {
  RuleText text;
  text.key = "k";
  text.select = {"payload_base64() as a, payload_hex() as b"};
  text.payload = GENERATE(PayloadKind::json, PayloadKind::raw);
  CHECK(judged(text, "\xff\0\x10"s).payload == R"({"a":"/wAQ","b":"ff0010"})");
}

TEST_CASE("A time is read in the common spellings", "[rule]") {
  const auto* const text =
      GENERATE("2026-11-22T09:01:00Z", "2026/11/22 09:01:00", "20261122T090100Z", "20261122090100",
               "2026.11.22 9:01", "22.11.2026, 09:01", " 2026-11-22 18:01:00 +0900 ",
               "2026-11-22 09:01:00 UTC", "Sun, 22 Nov 2026 09:01:00 GMT",
               "November 22, 2026 9:01 AM", "22-Nov-2026 6:01 pm GMT+09:00", "20261122_0901",
               "Sunday Nov 22 2026 09:01:00,0004", "Sun 22.11.2026 0601-03");
  CAPTURE(text);
  CHECK(parse_time_text(text) == 1'795'338'060'000);
}

TEST_CASE("A time that is ambiguous or impossible is not read", "[rule]") {
  const auto* const text =
      GENERATE("01/02/2026", "26/11/22", "1701011201", "2026/11-22", "2026-02-30",
               "2026-11-22 13:00 PM", "22 Nov", "", "26-11-22", "-026-11-22", "2026-11-22 9:1",
               "2026-11-22 901", "2026-11-22 0:30 AM", "2026-11-22 09:01+19:00",
               "2026-11-22 09:01+9", "31 Nov 2026", "22 Now 2026");
  CAPTURE(text);
  CHECK_FALSE(parse_time_text(text));
}

}  // namespace naru::broker::device_json_test
