// broker/fleet/lane/device_protocol.hpp
//
// DeviceProtocol is a way to the fleet's devices besides Naru's own topics, such as AWS IoT. It
// gets the leader's events and questions, and the fleet's changes.
//
// No IO. Called on the leader's shard. Owned by ShardFleet.
#pragma once

#include <optional>
#include <vector>
#include "broker/fleet/device/device_state.hpp"
#include "broker/fleet/device/presence_row.hpp"
#include "broker/fleet/lane/device_replies.hpp"
#include "broker/rules/report_head.hpp"
#include "broker/session/hop/hops_to_lane.hpp"
#include "broker/session/leader/device_hooks.hpp"

namespace naru::broker {

class DeviceProtocol : public DeviceEvents, public CommandDelivery {
 public:
  struct Event {
    Bytes topic, payload;
  };

  // Serves a request and answers its append. Returns false if the topic is not of this protocol.
  virtual bool serve(const hop::StreamAppend& request) = 0;
  // Called for each report that is acknowledged, in the order of arrival, and before its merge.
  virtual void on_report(const hop::StreamAppend& /*report*/, const ReportHead& /*head*/) {}
  // Returns the protocol's own message for this change of presence, if it has one.
  virtual std::optional<Event> describe_presence(BytesView /*device*/,
                                                 const PresenceRow& /*row*/) const {
    return std::nullopt;
  }
  // Adds the device's current deltas and job notice, without changing the state of a job.
  virtual void add_instructions(LaneState& /*lane*/, BytesView /*device*/,
                                std::vector<DeviceReplies::Reply>& /*instructions*/) {}
  // Returns true if on_state_written() needs each version of the state, and the one before it.
  virtual bool watches_state(BytesView /*device*/) { return false; }
  // Returns true if on_state_written() makes a message that a rule reads.
  virtual bool streams_state(BytesView /*device*/) { return false; }
  // `previous` is null unless a protocol watches the state.
  virtual void on_state_written(BytesView /*device*/, const DeviceState* /*previous*/,
                                const DeviceState& /*current*/, bool /*has_new_delta*/,
                                UnitDraft& /*unit*/) {}
};

using DeviceProtocols = std::vector<DeviceProtocol*>;

}  // namespace naru::broker
