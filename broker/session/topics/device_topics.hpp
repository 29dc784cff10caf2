// broker/session/topics/device_topics.hpp
//
// The topics of presence, commands and device state.
//
//   $events/presence/ID, $events/commands/ID    events, from the broker
//   $state/ID/get, $state/ID/update             requests, from the device
//   $state/ID/OPERATION/accepted or /rejected   responses
//   $state/ID/delta                             the desired values that are not reported yet
//   $firmware/ID/request, $firmware/ID/response  the steps of a firmware update
//
// Pure functions. Any thread.
#pragma once

#include <optional>

#include "storage/base/bytes.hpp"

namespace naru::broker {

// Percent-encodes '+' and '#', which a client id may have and a topic may not.
Bytes event_topic(BytesView kind, BytesView device);
Bytes state_topic(BytesView device, BytesView operation);
// Returns true if the id can be one level of a topic.
bool has_state_topics(BytesView device);

inline constexpr BytesView firmware_topics = "$firmware/";
inline Bytes firmware_topic(BytesView device, BytesView last_level) {
  return Bytes{firmware_topics}.append(device).append("/").append(last_level);
}

struct StateTopic {
  BytesView device, operation;
  bool is_request() const { return operation == "get" || operation == "update"; }
};
// Returns nothing for a topic that is none of those above under $state.
std::optional<StateTopic> parse_state_topic(BytesView topic);

}  // namespace naru::broker
