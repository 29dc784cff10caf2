// broker/session/leader/command_delays.hpp
//
// CommandDelays knows why an open command has not reached its device, and when the sender must
// learn that it is not arriving. That report is a step that repeats the state `queued` or `sent`.
// So it has an event and ends a long poll like any step, and the next leader sees that it was made.
//
// No IO. Used on one shard. Owned by LaneCommands. It has a timer for each command that may still
// need the report.
#pragma once

#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

struct LaneParts;

class CommandDelays {
 public:
  // The time that a connected device gets to acknowledge a command. A mobile link that leaves its
  // idle state takes up to two seconds.
  static constexpr StoreMillis ack_wait = 3'000;

  CommandDelays(LaneContext& context, LaneParts& parts) : context_(context), parts_(parts) {}

  // Returns the command's `reason_code`, whether the command is open or has ended.
  CommandReason find(LaneState& lane, const CommandRow& command) const;
  // Returns the reason with which an open command expires now. It is never `none`.
  CommandReason find_at_expiry(LaneState& lane, const CommandRow& command) const;
  // Returns what the device's protocol knows, if that is not plain MQTT.
  CommandDelay ask_protocols(const CommandRow& command) const;

  // What the request's if_offline means for a new command.
  enum class Start : std::uint8_t { waits, is_reported, fails };
  // REQUIRES: the command has no step yet.
  Start start_of(const CommandRow& command, std::optional<OfflineChoice> choice) const;
  void put_choice(LaneState& lane, const CommandRow& command, OfflineChoice choice,
                  UnitDraft& unit);
  void erase_choice(LaneState& lane, const CommandRow& command, UnitDraft& unit);

  // Call when this shard starts to lead the lane.
  void begin(LaneId lane) { attached_at_[lane] = context_.store_now + ack_wait; }
  // Sets or cancels the command's timer. Call when it has changed, or has passed the gate.
  void watch(const LaneState& lane, const CommandRow& command);
  void on_disconnected(BytesView device);
  // Call when the timer is due. Returns the reason to report now, or `none`.
  CommandReason on_due(LaneState& lane, const CommandRow& command);

 private:
  CommandReason find_obstacle(LaneState& lane, const CommandRow& command) const;
  bool is_offline(const CommandRow& command, CommandReason of_protocol) const;
  bool may_need_report(const LaneState& lane, const CommandRow& command) const;
  void check_in(const LaneState& lane, const CommandRow& command, StoreMillis pause);

  LaneContext& context_;
  LaneParts& parts_;
  // Until then, the connections from before a change of leader may only seem to be gone.
  LaneLocal<StoreMillis> attached_at_{context_.leading};
};

}  // namespace naru::broker
