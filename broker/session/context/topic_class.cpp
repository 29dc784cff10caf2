// broker/session/context/topic_class.cpp
#include "broker/session/context/topic_class.hpp"

#include "broker/session/topics/aws_topics.hpp"
#include "broker/session/topics/chirpstack_topics.hpp"
#include "broker/session/topics/device_topics.hpp"
#include "broker/text/take_prefix.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {

namespace {

constexpr TopicClass forbidden_topic{TopicKind::forbidden, true};

// A bridge reports whether it is connected on the topic that mosquitto's bridges use.
bool is_bridge_state(BytesView topic, BytesView sender, bool is_own_bridge) {
  if (!topic.ends_with("/state") || !take_prefix(topic, "$SYS/broker/connection/")) return false;
  return is_own_bridge || (take_prefix(topic, sender) && topic == "/state");
}

TopicClass classify_dollar_topic(const FleetSettings& fleet, BytesView topic, BytesView sender,
                                 bool is_own_bridge) {
  if (is_provisioning_topic(fleet, topic)) return {TopicKind::provisioning, is_aws_topic(topic)};
  if (topic.starts_with("$SYS/"))
    return is_bridge_state(topic, sender, is_own_bridge) ? TopicClass{} : forbidden_topic;
  if (topic.starts_with("$events/presence/")) return forbidden_topic;
  if (topic.starts_with("$events/alerts/") && fleet.streams.reserves_topics) return forbidden_topic;
  if (const auto state = parse_state_topic(topic)) {
    if (!state->is_request() || state->device != sender) return forbidden_topic;
    return {TopicKind::device_request, false, state->device};
  }
  if (!fleet.aws_iot || !is_aws_topic(topic)) return {};
  if (const auto request = parse_aws_request(topic))
    return {TopicKind::device_request, false, request->thing};
  if (const auto ingest = parse_basic_ingest(topic))
    return {TopicKind::rule_input, false, ingest->rule, ingest->topic};
  return forbidden_topic;
}

// `rest` follows the command prefix.
TopicClass classify_command_topic(BytesView rest, BytesView sender) {
  if (!take_prefix(rest, "/")) return {};
  const BytesView device = take_until(rest, '/');
  if (!take_prefix(rest, "commands/")) return {};
  const BytesView command = take_until(rest, '/');
  if (device != sender || command.empty() || rest != "reply") return forbidden_topic;
  return {TopicKind::command_reply, true, command};
}

}  // namespace

TopicClass classify_topic(const ShardSettings& settings, BytesView topic, BytesView sender,
                          bool is_own_bridge) {
  if (topic.starts_with('$')) {
    const TopicClass found = classify_dollar_topic(settings.fleet, topic, sender, is_own_bridge);
    if (found.kind != TopicKind::ordinary) return found;
  } else if (settings.fleet.chirpstack) {
    const auto event = parse_chirpstack_topic(topic);
    if (event && event->device != sender) return {TopicKind::device_event, false, event->device};
  }
  const BytesView prefix = settings.reserved_prefix();
  if (prefix.empty() || !take_prefix(topic, prefix)) return {};
  return classify_command_topic(topic, sender);
}

}  // namespace naru::broker
