// broker/session/topics/sender_topics.hpp
//
// The topics of a client that sends commands by publishing:
//
//   $commands/DEVICE/send/NAME    the payload is the command's payload
//   $commands/DEVICE/send         the payload is the body of the API's request
//   $commands/DEVICE/state/USER   the states of that user's commands, and its refusals
//
// Pure functions. Any thread. The views borrow the topic.
#pragma once

#include <optional>

#include "broker/text/take_prefix.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {

inline constexpr BytesView sender_topics = "$commands/";

struct SendTopic {
  BytesView device;
  std::optional<BytesView> name{};
};

inline std::optional<SendTopic> parse_send_topic(BytesView topic) {
  if (!take_prefix(topic, sender_topics)) return std::nullopt;
  const BytesView device = take_until(topic, '/');
  if (topic == "send") return SendTopic{device};
  if (take_prefix(topic, "send/")) return SendTopic{device, topic};
  return std::nullopt;
}

inline Bytes command_state_topic(BytesView device, BytesView user) {
  return Bytes{sender_topics}.append(device).append("/state/").append(user);
}

// Returns the user whose states this topic or filter has, or nothing for any other.
inline std::optional<BytesView> user_of_state_topic(BytesView topic) {
  if (!take_prefix(topic, sender_topics)) return std::nullopt;
  take_until(topic, '/');
  if (!take_prefix(topic, "state/") || topic.find_first_of("/+#") != BytesView::npos)
    return std::nullopt;
  return topic;
}

}  // namespace naru::broker
