// broker/fleet/lane/device_replies.hpp
//
// DeviceReplies holds messages about a device until the device's pending writes are committed, so
// that no response shows a change that could still be lost. Only add_change() stores any.
//
// No IO. Used on one shard. Owned by LaneFleet. Bounded by the pending writes.
#pragma once

#include "broker/session/hop/live_sink.hpp"
#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

class DeviceRows;
class LaneOutboxes;
class Publisher;

class DeviceReplies {
 public:
  struct Reply {
    Bytes topic, payload;
    // If set, only this connection gets the message, with QoS 0 and without a subscription.
    ConnectionId connection = 0;
    // Set for a delta or a job, which can be withdrawn at any time. It has QoS 0 and expires soon,
    // so no session resends it. A session that resumes gets the current ones.
    bool is_instruction = false;
    Bytes properties{};
    // If there are any, only these sessions get the message, and no rule. See InstructionReplays.
    std::vector<Delivery> followers{};

    static Reply instruction(Bytes on_topic, Bytes json) {
      return {std::move(on_topic), std::move(json), 0, true};
    }
  };

  DeviceReplies(LaneContext& context, const DeviceRows& rows, LaneOutboxes& outboxes,
                Publisher& publisher)
      : context_(context), rows_(rows), outboxes_(outboxes), publisher_(publisher) {}

  // Call when a write of the device's state or of a shadow has ended. The messages that were added
  // after a failed write, and before the next one, are dropped.
  void settle(LaneId lane, BytesView device, bool has_failed);
  // A write of a command holds messages too. Each begin_command_write() needs one settle_command().
  void begin_command_write(LaneId lane, BytesView device) { ++held_[lane][Bytes{device}].commands; }
  void settle_command(LaneId lane, BytesView device, bool has_failed);
  void add(BytesView device, Reply reply);
  // For a message that describes the unit's change. If a rule reads it, it is committed with the
  // unit, so that its stream misses no acknowledged change. The caller must refuse such a change
  // while streams have no disk space, or the messages would pile up.
  void add_change(BytesView device, Reply reply, UnitDraft& unit);
  bool has_rule(BytesView topic);
  bool is_wanted(BytesView topic);

  void end_turn(LiveSink& live);

 private:
  struct Held {
    std::size_t commands = 0;                            // The writes that are pending.
    std::vector<std::pair<std::size_t, Reply>> replies;  // Each with the writes that it awaits.
  };

  LaneContext& context_;
  const DeviceRows& rows_;
  LaneOutboxes& outboxes_;
  Publisher& publisher_;
  LaneLocal<TextMap<Held>> held_{context_.leading};  // By device.
  std::vector<std::pair<Bytes, Reply>> ready_;       // Each with its device.
};

}  // namespace naru::broker
