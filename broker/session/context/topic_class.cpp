// broker/session/context/topic_class.cpp
#include "broker/session/context/topic_class.hpp"

#include "broker/mqtt/command_address.hpp"
#include "broker/mqtt/gateway_protocol.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/session/topics/aws_topics.hpp"
#include "broker/session/topics/chirpstack_topics.hpp"
#include "broker/session/topics/device_topics.hpp"
#include "broker/session/topics/sender_topics.hpp"
#include "broker/text/take_prefix.hpp"

namespace naru::broker {

namespace {

constexpr TopicClass forbidden_topic{TopicKind::forbidden, true};

// A bridge reports whether it is connected on the topic that mosquitto's bridges use.
bool is_bridge_state(BytesView topic, BytesView sender, bool is_own_bridge) {
  if (!topic.ends_with("/state") || !take_prefix(topic, "$SYS/broker/connection/")) return false;
  return is_own_bridge || (take_prefix(topic, sender) && topic == "/state");
}

TopicClass owned_by(BytesView device) { return {TopicKind::forbidden, true, {}, {}, device}; }

// If a bridge brings a device's delta, the remote broker keeps its state and serves its requests.
TopicClass classify_state_topic(const ShardSettings& settings, StateTopic topic, BytesView sender,
                                bool is_own_bridge) {
  const bool is_bridged = std::ranges::any_of(settings.bridged_states, [&](const Bytes& filter) {
    return mqtt::filter_matches(filter, state_topic(topic.device, "delta"));
  });
  if (is_bridged && is_own_bridge) return {};
  if (!topic.is_request()) return forbidden_topic;
  if (topic.device != sender) return owned_by(topic.device);
  if (is_bridged) return {};
  return {TopicKind::device_request, false, topic.device, {}, topic.device};
}

// Without any grant a request is still taken, to be refused, unless it is for a remote broker.
bool is_command_request(const ShardSettings& settings, BytesView topic) {
  if (settings.fleet.command_grants) return topic.starts_with(sender_topics);
  return parse_send_topic(topic) &&
         std::ranges::none_of(settings.bridged_sends, [topic](const Bytes& filter) {
           return mqtt::filter_matches(filter, topic);
         });
}

TopicClass classify_dollar_topic(const ShardSettings& settings, BytesView topic, BytesView sender,
                                 bool is_own_bridge) {
  const FleetSettings& fleet = settings.fleet;
  if (mqtt::parse_gateway_request(topic)) return {TopicKind::gateway_request, true};
  if (is_command_request(settings, topic)) return {TopicKind::command_request, true};
  if (is_provisioning_topic(fleet, topic)) return {TopicKind::provisioning, is_aws_topic(topic)};
  if (topic.starts_with("$SYS/"))
    return is_bridge_state(topic, sender, is_own_bridge) ? TopicClass{} : forbidden_topic;
  if (topic.starts_with("$events/presence/")) return forbidden_topic;
  if (topic.starts_with("$events/alerts/") && fleet.streams.reserves_topics) return forbidden_topic;
  if (const auto state = parse_state_topic(topic))
    return classify_state_topic(settings, *state, sender, is_own_bridge);
  if (!fleet.firmware_url.empty() && topic.starts_with(firmware_topics)) {
    if (topic != firmware_topic(sender, "request")) return forbidden_topic;
    return {TopicKind::device_request, false, topic.substr(firmware_topics.size(), sender.size())};
  }
  if (!fleet.aws_iot || !is_aws_topic(topic)) return {};
  if (const auto request = parse_aws_request(topic))
    return {TopicKind::device_request, false, request->thing};
  if (const auto ingest = parse_basic_ingest(topic))
    return {TopicKind::rule_input, false, ingest->rule, ingest->topic};
  return forbidden_topic;
}

}  // namespace

TopicClass classify_topic(const ShardSettings& settings, BytesView topic, BytesView sender,
                          bool is_own_bridge) {
  if (topic.starts_with('$')) {
    const TopicClass found = classify_dollar_topic(settings, topic, sender, is_own_bridge);
    if (found.kind != TopicKind::ordinary) return found;
  } else if (settings.fleet.chirpstack) {
    const auto event = parse_chirpstack_topic(topic);
    if (event && event->device != sender) return {TopicKind::device_event, false, event->device};
  }
  const BytesView prefix = settings.reserved_prefix();
  if (!topic.starts_with(prefix)) return {};  // Saves most publishes the call.
  const auto address = parse_command_topic(prefix, topic);
  if (!address) return {};
  if (!address->is_reply()) return forbidden_topic;
  if (address->device != sender) return owned_by(address->device);
  return {TopicKind::command_reply, true, address->id, {}, address->device};
}

}  // namespace naru::broker
