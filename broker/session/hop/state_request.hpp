// broker/session/hop/state_request.hpp
//
// Carries a device's request, or an event about it, to the device's lane, and reads the evidence
// of any append to `$state`.
//
// Pure functions. Any thread.
#pragma once

#include "broker/rules/report_head.hpp"
#include "broker/rules/stream_note.hpp"
#include "broker/session/hop/hops_to_lane.hpp"
#include "broker/session/topics/device_topics.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

// The note of an append to `$state` whose message did not come straight from its sender, if the
// append has no ReportHead that can say so. It is no StreamNote.
inline constexpr std::uint8_t resent_report_note = 0x80;

inline hop::StreamAppend append_to_state(BytesView device, const storage::MessageRef& message,
                                         Repeat repeat) {
  return {cluster::lane_of(device), Bytes{state_stream}, Bytes{device}, 0, {}, message, repeat, {}};
}

// Has the device's lane publish its current deltas and its next job.
inline hop::StreamAppend request_for_instructions(BytesView device) {
  const Bytes topic = state_topic(device, "delta");
  storage::MessageView view;
  view.sender = device;
  view.topic = topic;
  return append_to_state(device, storage::Message::make(view), Repeat::none);
}

// For an append that no rule has made.
inline Evidence evidence_of_request(const hop::StreamAppend& request) {
  return {0, TimeSource::arrival, request.note == resent_report_note};
}

// For an append of a rule with `to $state`.
inline ReportHead head_of_report(const hop::StreamAppend& report) {
  ReportHead head = ReportHead::decode(report.note_text);
  if (report.note == resent_report_note) head.evidence.may_be_repeat = true;
  return head;
}

}  // namespace naru::broker
