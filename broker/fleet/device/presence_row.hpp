// broker/fleet/device/presence_row.hpp
//
// PresenceRow is what a lane stores of a device's last connection.
//
// No IO. A value. Its fields are a stored format.
#pragma once

#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

struct PresenceRow {
  // A reason that is no MQTT reason code: the client's node crashed, stopped or was cut off.
  static constexpr std::uint8_t node_down = 0xff;
  // The protocol of a device behind ChirpStack. Its row has only `last_seen` beside it.
  static constexpr std::uint8_t lorawan = 0x4c;

  bool connected = false;
  std::uint64_t connection = 0;  // A ConnectionId, which names the node.
  std::uint64_t epoch = 0;
  WallMillis connected_at = 0;
  WallMillis last_seen = 0;  // Set when the connection has ended, as is `reason`.
  std::uint8_t reason = 0;
  std::uint8_t protocol = 0;  // As in CONNECT; 0 if the device has never connected.
  std::uint16_t keep_alive_s = 0;
  Bytes address, identity;

  template <class Archive>
  void fields(Archive& a) {
    a(connected, connection, epoch, connected_at, last_seen, reason, protocol, keep_alive_s,
      address, identity);
  }

  std::uint16_t node() const;  // 0 outside a cluster.
};

BytesView protocol_name(std::uint8_t protocol);
BytesView disconnect_reason_name(std::uint8_t reason);

// Returns the JSON event that says that the device's row has become this one.
Bytes presence_event(BytesView device, const PresenceRow& row, WallMillis now, BytesView gateway);

}  // namespace naru::broker
