// broker/api/streams/rule_sample.cpp
//
// POST /v1/rules/NAME/test: what a rule would make of a message. Nothing is stored.
#include <nlohmann/json.hpp>

#include "broker/api/streams/stream_routes.hpp"
#include "broker/calls/control.hpp"
#include "broker/config/definitions.hpp"
#include "broker/config/rule_schema.hpp"
#include "broker/config/rule_trial.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/net/http/json_fields.hpp"
#include "broker/text/pasted_bytes.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t trial_bytes_max = std::size_t{512} * 1024;
constexpr std::size_t trial_options_bytes_max = std::size_t{32} * 1024;

Bytes read_sample_payload(JsonFields& fields) {
  const Json* const plain = fields.find("payload");
  const auto base64 = fields.text("payload_base64");
  const auto hex = fields.text("payload_hex");
  fields.require((plain != nullptr) + base64.has_value() + hex.has_value() <= 1,
                 "give only one of payload, payload_base64 and payload_hex");
  if (plain != nullptr) return plain->is_string() ? plain->get<Bytes>() : dump(*plain);
  const auto bytes = base64 ? decode_pasted_base64(*base64) : decode_pasted_hex(hex.value_or(""));
  fields.require(bytes.has_value(), base64 ? "payload_base64 is not valid base64"
                                           : "payload_hex must be pairs of hexadecimal digits");
  return bytes.value_or("");
}

}  // namespace

Answer test_rule(Call call) {
  if (call.request.body.size() > trial_bytes_max) {
    co_return refuse(413, "a rule and its sample can have at most 512 KiB together");
  }
  JsonFields fields{call.request.body, "rule topic payload payload_base64 payload_hex client_id",
                    R"({"rule":{"from":"a/+","to":"reports"},"topic":"a/1","payload":"{}"})"};
  const Json* const options = fields.find("rule");
  const Bytes payload = read_sample_payload(fields);
  const Bytes topic = fields.text("topic").value_or("");
  const Bytes client_id = fields.text("client_id").value_or("tester");
  fields.require(options != nullptr, "rule is required, with the rule's options");
  fields.require(mqtt::valid_topic(topic), "topic is required, without wildcards");
  if (const auto& error = fields.error()) co_return refuse(*error);
  const Result<void> fits = check_rule_size(*options, trial_options_bytes_max);
  if (!fits) co_return refuse(413, fits.error().text);
  const auto rule = parse_rule_definition(call.request.path[2], dump(*options));
  if (!rule) co_return refuse(rule.error());
  storage::MessageView message;
  message.stamp.received_at = call.control->wall();
  message.qos = 1;
  message.sender = client_id;
  message.topic = topic;
  message.payload = payload;
  const auto verdict = try_rule(*rule, nullptr, message);
  co_return verdict ? reply(verdict_json(*verdict)) : refuse(verdict.error());
}

}  // namespace naru::broker
