// broker/session/hop/state_request.hpp
//
// Carries a device's request, or an event about it, to the device's lane.
//
// A pure function. Any thread.
#pragma once

#include "broker/rules/stream_note.hpp"
#include "broker/session/hop/hops_to_lane.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

// The note of an append to `$state` whose PUBLISH had the DUP flag: its values were measured before
// the client connected. It is no StreamNote, and needs Feature::resent_reports.
inline constexpr std::uint8_t resent_report_note = 0x80;

inline hop::StreamAppend append_to_state(BytesView device, const storage::MessageRef& message,
                                         Repeat repeat) {
  return {cluster::lane_of(device), Bytes{state_stream}, Bytes{device}, 0, {}, message, repeat, {}};
}

}  // namespace naru::broker
