// broker/session/topics/chirpstack_topics.hpp
//
// The default topics of ChirpStack's MQTT integration, which have a meaning only with
// `chirpstack true`.
//
//   application/APPLICATION/device/EUI/event/TYPE
//   application/APPLICATION/device/EUI/command/down
//
// Pure functions. Any thread.
#pragma once

#include <optional>

#include "storage/base/bytes.hpp"

namespace naru::broker {

struct ChirpstackTopic {
  BytesView application;
  BytesView device;  // Its EUI: 16 hexadecimal digits in lower case.
  BytesView event;
};

// Returns nothing unless the topic is that of an event.
std::optional<ChirpstackTopic> parse_chirpstack_topic(BytesView topic);
Bytes downlink_topic(BytesView application, BytesView device);

}  // namespace naru::broker
