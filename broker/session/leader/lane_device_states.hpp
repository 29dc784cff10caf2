// broker/session/leader/lane_device_states.hpp
//
// LaneDeviceStates changes the state documents of a shard's devices: for the API, for the device's
// own requests over MQTT, and for rules that merge telemetry.
//
// Requests and telemetry arrive as appends to the stream `$state`, keyed by the device. They
// therefore reach the lane, are resent and are acknowledged like any stream record. Responses and
// deltas are published after the commit and are not stored: a device asks again, and gets its delta
// whenever it connects.
//
// No IO. Used on one shard. Owned by LaneParts. Bounded by FleetSettings::devices_per_lane
// documents of state_bytes_max in a lane.
#pragma once

#include "broker/device/device_state.hpp"
#include "broker/session/leader/device_rows.hpp"
#include "broker/session/publish/publisher.hpp"

namespace naru::broker {

struct LaneParts;

class LaneDeviceStates {
 public:
  struct Verdict {
    unsigned status = 200;  // As in HTTP.
    Bytes text;             // The document, or the error message.
  };

  LaneDeviceStates(LaneContext& context, LaneParts& parts, Publisher& publisher)
      : context_(context), parts_(parts), publisher_(publisher) {}

  // Each completes `request`: at once if the status is an error, or else after the commit.
  // REQUIRES: this shard leads the device's lane.
  Verdict update(BytesView device, const StateUpdate& update, std::uint64_t request);
  Verdict erase(BytesView device, std::uint64_t request);

  void on(hop::StreamAppend& append);
  // Publishes the device's delta if it has one.
  void send_delta(LaneState& lane, BytesView device);
  // Call when a write of the device's document was committed, or has failed.
  void settle(BytesView device, bool has_failed);
  void forget(LaneId lane);
  void end_turn(LiveSink& live);

 private:
  struct Outgoing {
    Bytes topic, payload;
  };
  // A document between the start of a change and its write.
  struct Draft {
    LaneState& lane;
    BytesView device;
    DeviceState state;
    Bytes old_delta;
  };

  Draft open(BytesView device) const;
  // Returns a status of 200 if the changed document may be stored.
  Verdict check(const Draft& draft, std::optional<std::uint64_t> version);
  void write(Draft& draft, UnitDraft& unit);
  // Publishes when the device's pending writes are committed.
  void publish_after_writes(BytesView device, Outgoing message);
  void publish_delta(BytesView device, const DeviceState& state, BytesView delta);
  void on_telemetry(hop::StreamAppend& append);
  void on_update(const hop::StreamAppend& append);
  void on_get(const hop::StreamAppend& append);
  void reject(const hop::StreamAppend& append, const Verdict& verdict);

  LaneContext& context_;
  LaneParts& parts_;
  Publisher& publisher_;
  // By device, one list for each of its pending writes.
  TextMap<std::vector<std::vector<Outgoing>>> after_writes_;
  std::vector<Outgoing> ready_;
};

}  // namespace naru::broker
