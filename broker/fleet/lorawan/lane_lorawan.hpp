// broker/fleet/lorawan/lane_lorawan.hpp
//
// LaneLorawan makes devices of the fleet out of the LoRaWAN devices behind ChirpStack.
//
// An event goes to its device's lane first, as an append to the stream `$state`. The lane drops it
// if it is a repeat. Otherwise one unit stores its key and puts it into an outbox, which publishes
// it to rules and subscribers once, with the device as its sender. A command's downlink leaves
// through an outbox too, in one unit with the note that it has left.
//
// No IO. Used on one shard. Owned by ShardFleet. A device's row is erased with its presence.
#pragma once

#include "broker/fleet/lane/device_protocol.hpp"
#include "broker/fleet/lorawan/chirpstack_event.hpp"
#include "broker/fleet/lorawan/lorawan_row.hpp"
#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

class DeviceRows;
class LaneCommands;
class LaneDeviceStates;
class LaneOutboxes;
class LanePresence;
class Publisher;

class LaneLorawan final : public DeviceProtocol {
 public:
  LaneLorawan(LaneContext& context, DeviceRows& rows, LaneCommands& commands,
              LaneOutboxes& outboxes, Publisher& publisher, LanePresence& presence,
              LaneDeviceStates& states)
      : context_(context),
        rows_(rows),
        commands_(commands),
        outboxes_(outboxes),
        publisher_(publisher),
        presence_(presence),
        states_(states) {}

  bool serve(const hop::StreamAppend& append) override;
  // Publishes the device's queued commands, oldest first, if ChirpStack has subscribed to them.
  // Returns true if this command must be offered again, because its downlink is not committed.
  bool offer(LaneState& lane, const storage::CommandRow& command) override;
  // Returns true if ChirpStack may have the command. MQTT has no way to take it back.
  bool has_left(const LaneState& lane, const storage::CommandRow& command) const override;
  CommandDelay explain_delay(const storage::CommandRow& command) const override;

 private:
  void on_event(const hop::StreamAppend& append, const ChirpstackTopic& topic);
  LorawanRow load(const LaneState& lane, BytesView device) const;
  // Forgets the downlinks that no acknowledgement can change any more.
  void prune(LaneState& lane, BytesView device, LorawanRow& row);
  void follow_report(LaneState& lane, BytesView device, const LorawanRow& row,
                     const DownlinkReport& report);
  void merge_state(const hop::StreamAppend& append, ChirpstackEvent& event, UnitDraft& unit);
  void send_downlink(LaneState& lane, const storage::CommandRow& command, LorawanRow& row);
  void publish(LaneState& lane, BytesView device, storage::MessageView view, UnitDraft& unit);

  LaneContext& context_;
  DeviceRows& rows_;
  LaneCommands& commands_;
  LaneOutboxes& outboxes_;
  Publisher& publisher_;
  LanePresence& presence_;
  LaneDeviceStates& states_;
};

}  // namespace naru::broker
