// broker/session/leader/device_hooks.hpp
//
// The two interfaces through which a lane's leader reaches the fleet and the device protocols,
// which are in folders above it. An implementation overrides only what concerns it.
//
// No IO. Called on the leader's shard. ShardFleet registers the implementations in LaneContext.
#pragma once

#include "broker/rules/measurement_times.hpp"
#include "broker/session/command/command_reason.hpp"
#include "broker/session/leader/presence.hpp"
#include "broker/session/state/lane_state.hpp"

namespace naru::broker {

class UnitDraft;

class DeviceEvents {
 public:
  virtual ~DeviceEvents() = default;

  virtual void on_lane_begun(LaneState& /*lane*/) {}
  // Every 50 ms, or every ShardSettings::idle_sweep, unless commits are failing.
  virtual void on_tick() {}
  // Submits the changes that were gathered in this event loop iteration.
  virtual void flush() {}
  // The node stops. What is submitted now is still committed.
  virtual void on_stopping() {}

  // Called before LaneClients lists the new connection.
  virtual void on_connected(const Presence& /*presence*/) {}
  virtual void on_disconnected(const hop::Detach& /*detach*/) {}
  // The device may have missed notifications, while it was offline or its lane changed leaders.
  virtual void on_resumed(BytesView /*device*/) {}
  // The same for a persistent session, whose filters can follow other devices.
  virtual void on_session_resumed(LaneState& /*lane*/, const Session& /*session*/) {}
  virtual void on_row_settled(LaneState& /*lane*/, DeviceRowName /*name*/, bool /*has_failed*/) {}
  // A record that stores or erases the client's session was applied, or has failed.
  virtual void on_session_settled(LaneState& /*lane*/, BytesView /*client_id*/) {}
  // A message was committed to the queue of a session that has no connection.
  virtual void on_queued_offline(LaneState& /*lane*/, BytesView /*client_id*/) {}

  // Each write is followed by one on_command_settled(), unless the lane is given up first.
  virtual void on_command_written(LaneState& /*lane*/, const CommandRow& /*command*/,
                                  UnitDraft& /*unit*/) {}
  virtual void on_command_settled(LaneState& /*lane*/, const CommandRow& /*command*/,
                                  bool /*has_failed*/) {}
  // A hold or a waiting guard no longer keeps a command from the device.
  virtual void on_command_released(LaneState& /*lane*/, BytesView /*device*/) {}

  // The wall clock may have gone back, so stored times up to `until` say nothing about an age.
  virtual void on_clock_doubted(WallMillis /*until*/) {}
  virtual void on_clock_trusted() {}
};

class CommandDelivery {
 public:
  virtual ~CommandDelivery() = default;

  // Returns why the guard does not hold now, or an empty string.
  virtual Bytes find_guard_failure(LaneState& /*lane*/, BytesView /*device*/,
                                   const CommandGuard& /*guard*/) const {
    return {};
  }
  // Adds the times of the reported values that the guard reads.
  virtual void add_guard_times(BytesView /*device*/, const CommandGuard& /*guard*/,
                               MeasurementTimes& /*times*/) {}
  // Returns true if no MQTT subscription may bring this command.
  virtual bool claims(const CommandRow& /*command*/) const { return false; }
  // Offers a command that no session has queued. Returns true to be asked again in a second.
  virtual bool offer(LaneState& /*lane*/, const CommandRow& /*command*/) { return false; }
  // Returns true if the command counts as delivered, though its device has not acknowledged it.
  virtual bool is_unacknowledged(const CommandRow& /*command*/) const { return false; }
  // Returns true if the device reports progress in the state `accepted` too.
  virtual bool progresses_while_accepted(const CommandRow& /*command*/) const { return false; }
  // Returns why an open command that this protocol carries has no result yet. Without a reason, the
  // device's own connection decides.
  virtual CommandDelay explain_delay(const CommandRow& /*command*/) const { return {}; }
  // Returns true if the command can no longer be withdrawn.
  virtual bool has_left(const LaneState& /*lane*/, const CommandRow& /*command*/) const {
    return false;
  }
};

}  // namespace naru::broker
