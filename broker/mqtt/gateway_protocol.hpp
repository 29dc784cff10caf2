// broker/mqtt/gateway_protocol.hpp
//
// The topics and user properties between a gateway and Naru. deploy/guide/gateways.md has the part
// for any client.
//
// Pure. Any thread.
#pragma once

#include <optional>

#include "broker/mqtt/age_claim.hpp"
#include "broker/mqtt/types.hpp"
#include "broker/text/take_prefix.hpp"
#include "broker/text/take_until.hpp"

namespace naru::mqtt {

// In a bridge's CONNECT, it asks for this protocol. The CONNACK grants it, with command_prefix as
// the value, the client id in naru-id and the broker's time in naru-time. The broker then adds the
// bridge's naru-via itself.
inline constexpr BytesView commands_property = "naru-commands", id_property = "naru-id";
// A request for one command has it, and its answer repeats the value. If the value ends with the
// SHA-256 of the command in hexadecimal, the answer has only those digits as its payload.
inline constexpr BytesView request_property = "naru-request";
// The state of the command, in the empty answer to such a request.
inline constexpr BytesView state_property = "naru-state";
// Marks the copy of a command whose guard has held on the reports that have arrived so far.
inline constexpr BytesView guarded_property = "naru-guarded";
inline constexpr BytesView waiting_guard = "wait";  // Its value if later commands may overtake.
// Marks the copy of a reply that goes ahead of a backlog. Only the ledger gets it.
inline constexpr BytesView early_property = "naru-early";
// When a message entered the bridge's queue, in milliseconds since the bridge's CONNECT, which can
// be negative. Unlike an age, it stays true in a stalled link. Each message has it, so it is short.
// Any client can use it after a `clock` request, in which it is the time of sending.
inline constexpr BytesView queued_property = "$t";
// Marks a retained message that a bridge has sent before. Rules do not get it again.
inline constexpr BytesView repeat_property = "naru-repeat";
// Marks an empty message that stands for one which its sender has dropped. It is rejected.
inline constexpr BytesView dropped_property = "naru-dropped";
// The payload of `detached` after an erasure. No other gateway has the device then.
inline constexpr BytesView erased_payload = "erased";
// The PUBACK by which a bridge says that no program has got the message.
inline constexpr ReasonCode not_handed_over = ReasonCode::implementation_specific_error;

inline bool is_drop_notice(BytesView properties, BytesView payload) {
  return payload.empty() && find_user_property(properties, dropped_property);
}

// Removes what only a permitted gateway may claim. A repeat still counts against guards.
inline void erase_gateway_claims(Bytes& properties) {
  erase_user_property(properties, time_property);
  if (!find_user_property(properties, repeat_property)) return;
  erase_user_property(properties, repeat_property);
  mark_not_live(properties);
}

inline Bytes gateway_topic(BytesView device, BytesView operation) {
  return Bytes{"$gateway/"}.append(device).append("/").append(operation);
}
inline Bytes open_commands_topic(BytesView device) { return "$commands/" + Bytes{device} + "/get"; }

struct GatewayRequest {
  enum class Kind : std::uint8_t { attach, detach, delivered, get, clock };
  Kind kind = Kind::attach;
  BytesView device;
};

inline std::optional<GatewayRequest> parse_gateway_request(BytesView topic) {
  using enum GatewayRequest::Kind;
  const bool is_get = broker::take_prefix(topic, "$commands/");
  if (!is_get && !broker::take_prefix(topic, "$gateway/")) return std::nullopt;
  const BytesView device = broker::take_until(topic, '/');
  if (device.empty() || is_get != (topic == "get")) return std::nullopt;
  if (is_get) return {{get, device}};
  if (topic == "attach") return {{attach, device}};
  if (topic == "detach") return {{detach, device}};
  if (topic == "clock") return {{GatewayRequest::Kind::clock, device}};
  if (topic == "delivered") return {{delivered, device}};
  return std::nullopt;
}

}  // namespace naru::mqtt
