// test/broker/fleet/mapping/mapping_test.cpp
//
// Goal: a mapping makes the message that its text says, whatever the values are, and takes only
// its device's message as a result. Method: texts and payloads in, topics and payloads out.

#include "broker/fleet/mapping/mapping.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::mapping_test {
namespace {

CommandRow command_with(BytesView payload) {
  CommandRow command;
  command.device = "plug";
  command.id = "c1";
  command.name = "set";
  command.payload = payload;
  return command;
}

// Returns "!" if the template or its values are refused.
Bytes filled(const Result<CommandTemplate>& parsed, BytesView payload) {
  if (!parsed) return "!";
  const Result<Bytes> text = parsed->fill(mapping_document(command_with(payload)));
  return text ? *text : "!";
}

Bytes wrong_option(const MappingText& text) {
  BytesView at;
  return Mapping::compile(text, &at) ? "" : Bytes{at};
}

}  // namespace

TEST_CASE("A value is one level of a topic", "[mapping]") {
  const auto topic = CommandTemplate::parse_topic("${command.payload}/${device}");
  CHECK(filled(topic, R"("a b")") == "a b/plug");
  CHECK(filled(topic, "7") == "7/plug");
  for (const char* each : {R"("a/b")", R"("+")", R"("#")", R"("$SYS")", R"("")", "null", "[1]"})
    CHECK(filled(topic, each) == "!");
  for (const char* each : {"$state/${device}", "a/+", "a/#", "a/${result}", "a/${client_id}",
                           "${topic}", "${received_at()}"})
    CHECK_FALSE(CommandTemplate::parse_topic(each).has_value());
}

TEST_CASE("A value cannot change the structure of a JSON payload", "[mapping]") {
  const auto fill = [](BytesView text, BytesView payload) {
    return filled(CommandTemplate::parse_payload(text), payload);
  };
  CHECK(fill("${command.payload}", R"("a\"/+")") == "a\"/+");
  CHECK(fill(R"({"a":"\"${command.payload}"})", R"("\",\\")") == R"({"a":"\"\",\\"})");
  CHECK(fill(R"([${command.payload},${command.payload.a}])", R"("1,2")") == R"(["1,2",null])");
  CHECK(fill(R"({"a":${command.payload}})", R"({"b":[1]})") == R"({"a":{"b":[1]}})");
  for (const char* each : {R"({${command.payload}:1})", "[1${command.payload}]", R"({"a":1)"})
    CHECK_FALSE(CommandTemplate::parse_payload(each).has_value());
}

TEST_CASE("A wrong mapping names its option", "[mapping]") {
  CHECK(wrong_option({"m", {"p*"}, {}, "a", ""}).empty());
  CHECK(wrong_option({"m", {}, {}, "a", ""}) == "match");
  CHECK(wrong_option({"m", {"p*"}, {"*"}, "a", ""}) == "command");
  CHECK(wrong_option({"m", {"p*"}, {}, "", ""}) == "topic");
  CHECK(wrong_option({"m", {"p*"}, {}, "a", "${"}) == "payload");
  CHECK(wrong_option({"m", {"p*"}, {}, "a", "", "r"}) == "succeeded_when");
  CHECK(wrong_option({"m", {"p*"}, {}, "a", "", "", "true"}) == "result");
  CHECK(wrong_option({"m", {"p*"}, {}, "a", "", "r${device}", "true"}) == "result");
  CHECK(wrong_option({"m", {"p*"}, {}, "a", "", "r/+", "true", "", "hub"}) == "result");
  CHECK(wrong_option({"m", {"p*"}, {}, "a", "", "r", "true", "POWER = 1"}) == "failed_when");
  CHECK(wrong_option({"m", {"p*"}, {}, "a", "", "", "", "", "", "a/${device}"}) == "availability");
  CHECK(wrong_option({"m", {"p*"}, {}, "a", "", "", "", "", "hub", "a/+"}) == "availability");
}

TEST_CASE("A result comes from the device, and meets a condition", "[mapping]") {
  const MappingText text{"m", {"p*"}, {}, "a", "", "r/${device}", "result != 'OFF'", "result = 0"};
  const Mapping mapping = Mapping::compile(text).value();
  const auto judged = [&](BytesView sender, BytesView topic, BytesView payload) {
    storage::MessageView message;
    message.sender = sender;
    message.topic = topic;
    message.payload = payload;
    const auto outcome = mapping.judge(command_with("null"), message);
    return outcome ? Bytes{name(outcome->state)} + " " + outcome->result : Bytes{};
  };
  CHECK(judged("plug", "r/plug", "ON") == R"(succeeded "ON")");
  CHECK(judged("plug", "r/plug", "0") == "failed 0");
  for (const char* each : {"OFF", "null", "1", "\xff"})
    CHECK(judged("plug", "r/plug", each).empty());
  CHECK(judged("plug2", "r/plug", "ON").empty());
  CHECK(judged("plug", "r/plug2", "ON").empty());
}

}  // namespace naru::broker::mapping_test
