// broker/session/hop/state_request.hpp
//
// Carries a message on one of a device's $state or $aws topics, or an event of ChirpStack, to the
// device's lane.
//
// A pure function. Any thread.
#pragma once

#include "broker/aws_iot/aws_topics.hpp"
#include "broker/lorawan/chirpstack_topics.hpp"
#include "broker/rules/stream_note.hpp"
#include "broker/session/hop/hops_to_lane.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

// The note of an append to `$state` whose PUBLISH had the DUP flag: its values were measured before
// the client connected. It is no StreamNote, and needs device_records_version.
inline constexpr std::uint8_t resent_report_note = 0x80;

// The device is the one that the topic names, or else the message's sender.
inline hop::StreamAppend append_to_state(const storage::MessageRef& message, Repeat repeat) {
  const storage::MessageView& view = message->view();
  const auto event = parse_chirpstack_topic(view.topic);
  const BytesView device = event ? event->device : thing_in_topic(view.topic).value_or(view.sender);
  return {cluster::lane_of(device), Bytes{state_stream}, Bytes{device}, 0, {}, message, repeat, {}};
}

}  // namespace naru::broker
