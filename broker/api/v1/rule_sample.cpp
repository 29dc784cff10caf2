// broker/api/v1/rule_sample.cpp
//
// POST /v1/rules/NAME/test: what a rule would make of a message. Nothing is stored.
#include <nlohmann/json.hpp>

#include "broker/api/query/control.hpp"
#include "broker/api/v1/routes.hpp"
#include "broker/config/definitions.hpp"
#include "broker/config/rule_trial.hpp"
#include "broker/http/json_fields.hpp"
#include "broker/mqtt/topics.hpp"

namespace naru::broker {

Answer test_rule(Call call) {
  constexpr std::size_t trial_bytes_max = std::size_t{32} * 1024;
  if (call.request.body.size() > trial_bytes_max) {
    co_return refuse(413, "a rule and its sample can have at most 32 KiB together");
  }
  JsonFields fields{call.request.body, "rule topic payload client_id",
                    R"({"rule":{"from":"a/+","to":"reports"},"topic":"a/1","payload":"{}"})"};
  const Json* const options = fields.find("rule");
  const Json* const sample = fields.find("payload");
  const Bytes topic = fields.text("topic").value_or("");
  const Bytes client_id = fields.text("client_id").value_or("tester");
  fields.require(options != nullptr, "rule is required, with the rule's options");
  fields.require(mqtt::valid_topic(topic), "topic is required, without wildcards");
  if (const auto& error = fields.error()) co_return refuse(*error);
  const auto rule = parse_rule_definition(call.request.path[2], dump(*options));
  if (!rule) co_return refuse(rule.error());
  Bytes payload;
  if (sample != nullptr) payload = sample->is_string() ? sample->get<Bytes>() : dump(*sample);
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
