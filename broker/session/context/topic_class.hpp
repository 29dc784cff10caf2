// broker/session/context/topic_class.hpp
//
// classify_topic() decides what a published topic means to the broker. Backpressure, the refusal of
// reserved topics and routing all use its result, so they cannot disagree.
//
// Pure functions. Any thread. The views borrow the topic.
#pragma once

#include <cstdint>
#include "broker/session/context/shard_settings.hpp"

namespace naru::broker {

enum class TopicKind : std::uint8_t {
  ordinary,
  forbidden,  // Only the broker, or another client, publishes on it.
  provisioning,
  gateway_request,
  command_request,  // Or any other topic under $commands/, if there is a grant.
  // The kinds from here on are stored even without a subscriber.
  command_reply,
  device_request,  // The device's lane serves it. Subscribers and rules get it too.
  device_event,    // It goes only to the device's lane, which publishes it as the device.
  rule_input,      // It goes only to the rule that it names.
};

struct TopicClass {
  TopicKind kind = TopicKind::ordinary;
  bool is_reserved = false;  // Set if it is closed to wills, delayed publishes and the API.
  BytesView name{};          // Of the command, the device or the rule.
  BytesView rule_topic{};    // The topic that the rule sees.
  BytesView owner{};  // The device whose reply or state request it is, also if that is forbidden.

  bool is_always_stored() const { return kind >= TopicKind::command_reply; }
  bool is_appended() const { return kind >= TopicKind::device_request; }
  bool skips_subscribers() const { return kind >= TopicKind::device_event; }
};

inline constexpr BytesView brokers_own =
    "the topic is the broker's own; a command is answered by the client whose id is in the topic";

// `sender` is a client id. A bridge of this node may report the state of any bridge.
TopicClass classify_topic(const ShardSettings& settings, BytesView topic, BytesView sender,
                          bool is_own_bridge = false);

// Returns true if the topic means nothing to the broker, whoever publishes on it.
inline bool is_plain_topic(const ShardSettings& settings, BytesView topic) {
  return !topic.starts_with('$') && classify_topic(settings, topic, {}).kind == TopicKind::ordinary;
}

// Returns true if the topic or filter is reserved for provisioning.
inline bool is_provisioning_topic(const FleetSettings& settings, BytesView topic) {
  if (!settings.credentials || !topic.starts_with('$')) return false;
  return topic.starts_with("$provision/") ||
         (settings.aws_iot && (topic.starts_with("$aws/certificates/") ||
                               topic.starts_with("$aws/provisioning-templates/")));
}

}  // namespace naru::broker
