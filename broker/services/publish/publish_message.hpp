// broker/services/publish/publish_message.hpp
//
// Publishes a message that no MQTT client has sent.
//
// A coroutine on shard 0.
#pragma once

#include "broker/calls/call.hpp"

namespace naru::broker {

struct PublishRequest {
  Bytes topic, payload;
  std::uint8_t qos = 1;
  bool retain = false;
  std::uint64_t expires_s = 0;  // 0 if the message does not expire.
  Bytes properties{};           // Of MQTT 5, encoded.
};

struct PublishResult {
  bool is_matched = false;  // Set if a subscription or a rule has taken the message.
};

// Resumes when an MQTT client would get its PUBACK. The message's user is the caller.
awaitable<Served<PublishResult>> publish_message(Call call, PublishRequest message);

}  // namespace naru::broker
