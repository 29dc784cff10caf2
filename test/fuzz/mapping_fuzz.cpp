// test/fuzz/mapping_fuzz.cpp
//
// Goal: no value changes the levels of a mapping's topic, or makes its JSON payload invalid.
// Method: the lines are a topic, a payload and a condition; the rest is a payload and a result.

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "broker/fleet/mapping/mapping.hpp"
#include "broker/text/json/json_object_writer.hpp"
#include "storage/base/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace naru;
  using namespace naru::broker;
  BytesView rest{reinterpret_cast<const char*>(data), size};
  MappingText text{"m", {"*"}, {}, {}, {}, "r/${device}", {}, {}, "plug", "a/${device}"};
  for (Bytes* const line : {&text.topic, &text.payload, &text.succeeded_when})
    *line = take_until(rest, '\n');
  const Result<Mapping> mapping = Mapping::compile(text);
  if (!mapping) return 0;
  storage::CommandRow command;
  command.device = "plug";
  command.payload = is_json(rest) ? rest : "null";
  command.expires_at = 1;
  command.steps.emplace_back();
  storage::MessageView message;
  message.topic = "r/plug";
  message.sender = "plug";
  message.payload = rest;
  if (const auto outcome = mapping->judge(command, message)) NARU_CHECK(is_json(outcome->result));
  message.topic = "a/plug";
  NARU_CHECK(mapping->sighting_of("plug", message) != Sighting::report);
  const Result<Mapping::Outline> outline = mapping->outline(command);
  if (!outline) return 0;
  const Bytes& topic = outline->topic;
  NARU_CHECK(mqtt::valid_topic(topic) && topic.find('$') == Bytes::npos);
  NARU_CHECK(std::ranges::count(topic, '/') <= std::ranges::count(text.topic, '/'));
  const auto send = send_of(decide(command, {}, CommandPurpose::delivery));
  NARU_CHECK(send.has_value());
  const Bytes payload = send ? mapping->payload_of(*send).value() : Bytes{};
  NARU_CHECK(!text.payload.starts_with('{') || is_json(payload));
  return 0;
}
