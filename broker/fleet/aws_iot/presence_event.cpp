// broker/fleet/aws_iot/presence_event.cpp
#include "broker/fleet/aws_iot/presence_event.hpp"

#include "broker/mqtt/types.hpp"

namespace naru::broker {
namespace {

BytesView aws_disconnect_reason(std::uint8_t reason) {
  using enum mqtt::ReasonCode;
  if (reason == PresenceRow::node_down) return "SERVER_ERROR";
  switch (static_cast<mqtt::ReasonCode>(reason)) {
    case normal_disconnection:
    case disconnect_with_will: return "CLIENT_INITIATED_DISCONNECT";
    case unspecified_error: return "CONNECTION_LOST";
    case session_taken_over: return "DUPLICATE_CLIENTID";
    case keep_alive_timeout: return "MQTT_KEEP_ALIVE_TIMEOUT";
    case not_authorized: return "AUTH_ERROR";
    case administrative_action:
    case server_shutting_down: return "SERVER_INITIATED_DISCONNECT";
    case server_busy:
    case server_unavailable: return "SERVER_ERROR";
    case message_rate_too_high:
    case quota_exceeded: return "THROTTLED";
    default: return "CLIENT_ERROR";
  }
}

}  // namespace

LifecycleEvent aws_presence_event(BytesView device, const PresenceRow& row, WallMillis now) {
  JsonObjectWriter event;
  Bytes topic =
      begin_lifecycle_event(event, "presence", row.connected ? "connected" : "disconnected",
                            {device, row.identity, row.connection, true, {}}, now);
  event.number("versionNumber", row.epoch);
  if (row.connected) {
    Bytes host = row.address.substr(0, row.address.rfind(':'));
    std::erase_if(host, [](char c) { return c == '[' || c == ']'; });
    event.text("ipAddress", host);
  } else {
    const BytesView reason = aws_disconnect_reason(row.reason);
    event.raw("clientInitiatedDisconnect",
              reason.starts_with("CLIENT_INITIATED") ? "true" : "false");
    event.text("disconnectReason", reason);
  }
  return {std::move(topic), event.finish()};
}

}  // namespace naru::broker
