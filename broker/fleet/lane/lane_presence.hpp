// broker/fleet/lane/lane_presence.hpp
//
// LanePresence records each device's connects and disconnects. The device's row, its record in the
// presence stream and the outbox of its MQTT event are one unit, which nothing waits for.
//
// A lane that starts or changes its leader has rows that still say connected. Those connections
// get a few seconds to attach again without an event; the others have ended with their node.
//
// No IO. Used on one shard. Owned by LaneFleet. It forgets the devices that have been offline for
// longest when a lane has more than FleetSettings::devices_per_lane, unless they have a session.
#pragma once

#include <deque>

#include "broker/fleet/device/presence_row.hpp"
#include "broker/fleet/lane/device_protocol.hpp"
#include "broker/fleet/lane/lane_traffic.hpp"
#include "broker/session/leader/device_rows.hpp"
#include "broker/session/leader/presence.hpp"

namespace naru::broker {

class LaneClients;
class LaneOutboxes;
class LaneStreams;
class Publisher;

class LanePresence {
 public:
  LanePresence(LaneContext& context, DeviceRows& rows, const LaneClients& clients,
               LaneStreams& streams, LaneOutboxes& outboxes, Publisher& publisher,
               const DeviceProtocols& protocols, LaneTraffic& traffic)
      : context_(context),
        rows_(rows),
        clients_(clients),
        streams_(streams),
        outboxes_(outboxes),
        publisher_(publisher),
        protocols_(protocols),
        traffic_(traffic) {}

  void on_connected(const Presence& presence);
  // Does nothing unless this connection is the device's last one, and still counts as connected.
  void on_disconnected(const hop::Detach& detach);
  // Notes that a LoRaWAN device was heard, in a unit of its own. Returns false if presence is off.
  bool on_uplink(LaneState& lane, BytesView device, WallMillis at);
  // Notes that a device behind a gateway was heard, at most once in ten seconds.
  void on_report(const hop::StreamAppend& report);
  // Call when this shard starts to lead the lane.
  void begin(LaneState& lane);
  // Call every 50 ms. It checks each lane about once a minute.
  void tick();

  // Returns false for the broker's own clients, and for client ids that the broker has assigned.
  bool is_device(BytesView client_id) const;
  // Returns what is true now, also of a device that has only a session or a state. Returns nothing
  // if the device is unknown.
  std::optional<PresenceRow> describe(LaneState& lane, BytesView device) const;
  // Returns an empty string unless the row's connection is a gateway that has the device attached.
  BytesView gateway_of(BytesView device, const PresenceRow& row) const;

  // Returns true while connections from before a change of leader are about to attach again, and
  // would be described as offline. That lasts a second at most.
  bool awaits_connections(LaneId lane);

 private:
  struct LaneNotes {
    WallMillis begun_at = 0;       // When this shard started to lead the lane.
    WallMillis lost_at = 0;        // When the connections from before that were last known.
    StoreMillis attach_until = 0;  // Until then they can attach again.
    std::size_t sweep_above =
        0;                     // Keeps a lane whose rows cannot be forgotten from being rescanned.
    bool is_attached = false;  // Set once awaits_connections() has returned false.
  };

  std::optional<PresenceRow> latest(const LaneState& lane, BytesView device) const;
  // Returns the time of the last packet of the row's connection, or a later one if it is unknown.
  WallMillis find_last_packet(BytesView device, const PresenceRow& row) const;
  // Ends a row that says connected, of a connection that is gone without a Detach.
  void mark_lost(const LaneState& lane, PresenceRow& row) const;
  void record(LaneState& lane, BytesView device, const PresenceRow& row);
  void put_alone(LaneState& lane, BytesView device, const PresenceRow& row);
  void make_room(LaneState& lane);
  void sweep(LaneState& lane);

  LaneContext& context_;
  DeviceRows& rows_;
  const LaneClients& clients_;
  LaneStreams& streams_;
  LaneOutboxes& outboxes_;
  Publisher& publisher_;
  const DeviceProtocols& protocols_;
  LaneTraffic& traffic_;
  LaneLocal<LaneNotes> notes_{context_.leading};
  std::deque<LaneId> attaching_;  // In the order of attach_until.
  std::size_t ticks_ = 0;
};

}  // namespace naru::broker
