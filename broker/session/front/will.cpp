#include "broker/session/front/will.hpp"

#include <memory>
#include <utility>

#include "broker/mqtt/gateway_protocol.hpp"
#include "broker/session/context/topic_class.hpp"
#include "broker/session/front/connection_values.hpp"
#include "broker/session/front/delayed_topic.hpp"
#include "broker/session/front/forwarded_properties.hpp"

namespace naru::broker {

WillVerdict check_will(FrontContext& context, Authorizer& authorizer, const Connection& c,
                       std::optional<mqtt::Will>& will) {
  using mqtt::ReasonCode;
  constexpr auto publish = Denial::Kind::publish;
  WillVerdict not_authorized{ReasonCode::not_authorized, {}};
  if (!will) return {};
  const ShardSettings& settings = context.settings;
  const BytesView topic = will->topic;
  if (is_delayed(topic)) {
    context.report_denial(c, publish, topic, no_delayed_will);
    return {ReasonCode::topic_name_invalid, Bytes{no_delayed_will}};
  }
  const TopicClass found = classify_topic(settings, topic, c.client_id, c.peer.own_bridge);
  if (found.is_reserved) {
    const bool is_request = found.kind == TopicKind::command_request;
    context.report_denial(c, publish, topic,
                          is_request ? "a will cannot be a command" : brokers_own);
    return not_authorized;
  }
  if (is_too_large(settings, will->payload)) {
    const Bytes why = payload_too_large(settings);
    context.report_denial(c, publish, topic, why);
    return c.is_v5() ? WillVerdict{ReasonCode::packet_too_large, why} : not_authorized;
  }
  if (const auto unsupported = find_not_offered(settings, c.peer, will->qos, will->retain)) {
    context.report_denial(c, publish, topic, unsupported->why);
    return c.is_v5() ? WillVerdict{unsupported->reason, Bytes{unsupported->why}} : not_authorized;
  }
  if (authorizer.acls_allow(c, publish, topic)) {
    if (authorizer.service_allows(c, publish, topic)) return {};
    if (Authorizer::has_failed(c, Access::write, topic))
      return {ReasonCode::server_unavailable, {}};
  }
  // The will of a bridge is only its notification, which no one has asked for.
  if (c.is_v5() && !c.handshake.is_bridge) return not_authorized;
  will.reset();
  return {};
}

storage::WillRow encode_will(const Connection& c, const mqtt::Will& will,
                             const storage::Origin& origin, WallMillis now) {
  Bytes scratch;
  Bytes properties{forwarded_properties(will.properties, will.properties_clean, scratch)};
  mqtt::erase_gateway_claims(properties);
  storage::MessageView view;
  view.origin = origin;
  view.stamp.received_at = now;
  view.qos = static_cast<std::uint8_t>(will.qos);
  view.retain = will.retain;
  view.sender = c.client_id;
  view.topic = will.topic;
  view.properties = properties;
  view.payload = will.payload;
  if (will.expiry) view.expires_at = storage::WillRow::expires;
  Bytes encoded;
  storage::encode_message(view, encoded);
  return {std::make_shared<const Bytes>(std::move(encoded)), will.delay_interval,
          will.expiry.value_or(0)};
}

}  // namespace naru::broker
