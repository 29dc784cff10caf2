#include "broker/session/front/negotiation.hpp"

#include <algorithm>

#include "broker/mqtt/bridge_path.hpp"
#include "broker/mqtt/encoder.hpp"
#include "broker/mqtt/gateway_protocol.hpp"

namespace naru::broker {

namespace {

Bytes with_client_id(Bytes text, BytesView client_id) {
  constexpr BytesView variable = "%c";
  for (auto at = text.find(variable); at != Bytes::npos;
       at = text.find(variable, at + client_id.size())) {
    text.replace(at, variable.size(), client_id);
  }
  return text;
}

}  // namespace

void negotiate(Connection& c, const mqtt::Connect& connect, const ShardSettings& settings) {
  HandshakeState& terms = c.handshake;
  terms.clean_start = connect.clean_start;
  terms.has_will = connect.will.has_value();
  terms.wants_response_information = connect.request_response_information;
  terms.requested_keep_alive_s = connect.keep_alive;
  terms.keep_alive_s = connect.keep_alive;
  const bool only_subscribes = c.peer.own_bridge && mqtt::only_subscribes(connect.user_properties);
  terms.receive_maximum = only_subscribes ? std::uint16_t{0} : connect.receive_maximum;
  if (c.is_v5()) {
    const std::uint16_t limit = settings.max_keep_alive_s;
    const bool is_limited = limit != 0 && limit != 65'535;
    if (is_limited && (connect.keep_alive == 0 || connect.keep_alive > limit)) {
      terms.keep_alive_s = limit;
    }
    terms.wants_reasons = connect.request_problem_information;
    terms.requested_expiry_s = connect.session_expiry_interval;
    c.aliases = {settings.topic_aliases_in,
                 std::min(connect.topic_alias_maximum, settings.topic_aliases_out)};
  } else {
    terms.requested_expiry_s = connect.clean_start ? 0 : never_expires;
  }
  terms.granted_expiry_s = c.peer.own_bridge
                               ? terms.requested_expiry_s
                               : std::min(terms.requested_expiry_s, settings.session_expiry_max_s);
  if (terms.is_bridge && c.peer.mount_point == nullptr &&
      mqtt::find_user_property(connect.user_properties, mqtt::commands_property)) {
    constexpr std::size_t node_digits = 16;
    c.as_gateway().bridge_node = mqtt::bridge_node(connect.user_properties).substr(0, node_digits);
    c.gateway->is_granted = true;
  }
  const std::uint16_t messages = std::min(terms.receive_maximum, settings.max_inflight);
  c.outbound.window.set_limits(window_limits(settings, {messages, terms.keep_alive_s, c.is_v5()}));
}

void write_connack(Connection& c, bool session_present, const ShardSettings& settings,
                   WallMillis now) {
  const HandshakeState& terms = c.handshake;
  mqtt::Connack packet;
  packet.session_present = session_present;
  if (terms.client_id_assigned) packet.assigned_client_id = c.client_id;
  if (terms.by_scram) {
    packet.authentication_method = scram_method;
    packet.authentication_data = terms.pending->scram_final;
  }
  if (terms.keep_alive_s != terms.requested_keep_alive_s) {
    packet.server_keep_alive = terms.keep_alive_s;
  }
  if (terms.granted_expiry_s != terms.requested_expiry_s) {
    packet.session_expiry_interval = terms.granted_expiry_s;
  }
  packet.receive_maximum = settings.receive_maximum;
  // A packet can have five bytes more, but Paho for Python rejects a CONNACK that says so.
  constexpr std::uint32_t announced_size_max = 268'435'455;
  packet.maximum_packet_size = std::min(settings.max_packet_size, announced_size_max);
  packet.topic_alias_maximum = settings.topic_aliases_in;
  Bytes response_information;
  if (terms.wants_response_information) {
    response_information = with_client_id(settings.response_information, c.client_id);
  }
  packet.response_information = response_information;
  packet.maximum_qos = c.peer.max_qos;
  packet.retain_available = settings.retain_available;
  Bytes properties;
  if (terms.is_bridge) {
    mqtt::append_user_property(properties, mqtt::bridge_property,
                               mqtt::node_text(settings.loop_id()));
    if (c.is_gateway_bridge()) {
      mqtt::append_user_property(properties, mqtt::commands_property, settings.reserved_prefix());
      mqtt::append_user_property(properties, mqtt::id_property, c.client_id);
      mqtt::append_user_property(properties, mqtt::time_property, std::to_string(now));
    }
    packet.user_properties = mqtt::UserProperties{properties};
  }
  const std::size_t before = c.output.size();
  mqtt::encode(packet, c.version, c.output);
  if (c.packet_size_max != 0 && c.output.size() - before > c.packet_size_max) {
    c.output.resize(before);  // MQTT-3.2.2-20
    packet.user_properties = {};
    mqtt::encode(packet, c.version, c.output);
  }
}

}  // namespace naru::broker
