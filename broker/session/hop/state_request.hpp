// broker/session/hop/state_request.hpp
//
// Carries a message on one of a device's $state or $aws topics to its lane.
//
// A pure function. Any thread.
#pragma once

#include "broker/aws_iot/aws_topics.hpp"
#include "broker/rules/stream_note.hpp"
#include "broker/session/hop/hops_to_lane.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

// The device is the thing of a request under $aws, and otherwise the message's sender.
inline hop::StreamAppend append_to_state(const storage::MessageRef& message, Repeat repeat) {
  const BytesView device = thing_in_topic(message->view().topic).value_or(message->view().sender);
  return {cluster::lane_of(device), Bytes{state_stream}, Bytes{device}, 0, {}, message, repeat, {}};
}

}  // namespace naru::broker
