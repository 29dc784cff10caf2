// broker/fleet/device/presence_row.cpp
#include "broker/fleet/device/presence_row.hpp"

#include "broker/mqtt/routing/place.hpp"
#include "broker/mqtt/types.hpp"
#include "broker/text/json/json_object_writer.hpp"

namespace naru::broker {

std::uint16_t PresenceRow::node() const { return member_of(static_cast<Place>(connection >> 48)); }

BytesView protocol_name(std::uint8_t protocol) {
  switch (protocol) {
    case 3: return "3.1";
    case 5: return "5.0";
    case PresenceRow::lorawan: return "lorawan";
    default: return "3.1.1";
  }
}

BytesView disconnect_reason_name(std::uint8_t reason) {
  if (reason == PresenceRow::node_down) return "node_down";
  const auto code = static_cast<mqtt::ReasonCode>(reason);
  if (code == mqtt::ReasonCode::normal_disconnection) return "normal_disconnection";
  // A front reports a socket that was closed without DISCONNECT with this code.
  return code == mqtt::ReasonCode::unspecified_error ? "connection_lost" : mqtt::name(code);
}

Bytes presence_event(BytesView device, const PresenceRow& row, WallMillis now, BytesView gateway) {
  JsonObjectWriter event;
  event.text("device", device);
  event.text("event", row.connected ? "connected" : "disconnected");
  event.number("at", now);
  event.number("epoch", row.epoch);
  event.text("address", row.address);
  event.raw("node", row.node() == 0 ? "" : std::to_string(row.node()));
  event.text("protocol", protocol_name(row.protocol));
  event.text("identity", row.identity);
  if (!gateway.empty()) event.text("gateway", gateway);
  if (!row.connected) {
    event.text("reason", disconnect_reason_name(row.reason));
    event.number("last_seen", row.last_seen);
  }
  return event.finish();
}

}  // namespace naru::broker
