// broker/fleet/lane/guard_check.hpp
//
// GuardCheck decides whether a command's guard holds, from the device's state and presence. It
// evaluates the guard once, and compares the oldest value that was read with trusted_since().
//
// No IO. Used on one shard. Owned by LaneFleet. Bounded by an entry for each of a million devices.
#pragma once

#include "broker/fleet/device/state_condition.hpp"
#include "broker/fleet/lane/lane_device_states.hpp"
#include "broker/fleet/lane/lane_presence.hpp"
#include "broker/fleet/lane/lane_telemetry.hpp"
#include "broker/fleet/lane/trusted_since.hpp"

namespace naru::broker {

class GuardCheck {
 public:
  GuardCheck(const LaneContext& context, const DeviceRows& rows, const LaneDeviceStates& states,
             const LaneTelemetry& telemetry, const LanePresence& presence)
      : context_(context),
        rows_(rows),
        states_(states),
        telemetry_(telemetry),
        presence_(presence),
        refused_until_(context.settings.fleet.refused_until) {}

  // Returns why the guard does not hold now, or an empty string.
  Bytes check(LaneState& lane, BytesView device, const CommandGuard& guard) const;
  // Returns since when this guard can rely on the device's values, and why.
  TrustedSince trusted_since(LaneState& lane, BytesView device, const CommandGuard& guard) const;
  // The wall clock may have gone back, so stored times up to `until` say nothing about an age.
  void doubt_times(WallMillis until);
  // The clock is right. That ends the doubt if it has passed the doubted times.
  void trust_clock();
  // Call when the device's state has changed.
  void on_state(BytesView device);
  // Call when the store has refused a change of a device's state. It cannot store a mark on the
  // older values either, so no guard on this shard relies on a value from before now.
  void on_failed_write() { refused_until_ = context_.wall + 1; }

 private:
  struct DoubtedTimes {
    WallMillis since = 0, until = 0;  // The clock shows these times again. 0 if it never went back.
    // By device whose state has changed since then: the doubted times of its other values.
    TextMap<std::vector<WallMillis>> reported{};
  };

  WallMillis cut_off_of_clock(BytesView device, std::uint64_t max_age_s) const;

  const LaneContext& context_;
  const DeviceRows& rows_;
  const LaneDeviceStates& states_;
  const LaneTelemetry& telemetry_;
  const LanePresence& presence_;
  DoubtedTimes doubted_;
  WallMillis refused_until_;  // Just after the last failed write, also of an earlier run; or 0.
};

}  // namespace naru::broker
