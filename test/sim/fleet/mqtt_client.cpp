// test/sim/fleet/mqtt_client.cpp
#include "test/sim/fleet/mqtt_client.hpp"

#include "broker/mqtt/age_claim.hpp"
#include "broker/mqtt/encoder.hpp"
#include "test/sim/fleet/world.hpp"

namespace naru::test {
namespace {

constexpr std::uint16_t client_keep_alive_s = 300;
constexpr Seconds client_answer_timeout{20};
constexpr WallMillis first_retry_pause = 300;

}  // namespace

void MqttClient::set_network(bool has_network) {
  has_network_ = has_network;
  retry_pause_ = 0;
  if (!has_network && wire_) wire_->cut();
}

mqtt::PacketId MqttClient::new_packet_id() {
  return last_packet_id_ = static_cast<mqtt::PacketId>(last_packet_id_ % 65'535 + 1);
}

void MqttClient::send(const Bytes& packet) {
  wire_->send(packet);
  last_sent_ = world_.now();
}

void MqttClient::connect() {
  Server& server = options.broker != nullptr ? *options.broker : world_.any_server(rng_);
  if (server.node() == nullptr) return drop_connection();
  wire_ = std::make_unique<Wire>(server, options.wire, rng_.fork());
  state_ = State::connecting;
  awaits_since_ = world_.now();
  mqtt::Connect connect;
  connect.version = options.version;
  connect.client_id = options.id;
  if (!options.user.empty()) connect.username = options.user;
  connect.clean_start = !options.is_persistent;
  connect.keep_alive = client_keep_alive_s;
  if (options.is_persistent) connect.session_expiry_interval = broker::never_expires;
  Bytes packet;
  mqtt::encode(connect, packet);
  send(packet);
}

// The pause grows quickly, so that an outage of hours takes few steps.
void MqttClient::drop_connection() {
  if (is_connected()) world_.trace(options.id, " is disconnected");
  wire_.reset();
  state_ = State::away;
  unread_.clear();
  sent_ = other_requests_ = 0;
  retry_pause_ = std::clamp(retry_pause_ * 4, first_retry_pause, hour_ms);
  retry_at_ = world_.wall() + retry_pause_ / 2 + rng_.below(retry_pause_ / 2);
}

void MqttClient::on_connack(const mqtt::Frame& frame) {
  mqtt::Connack connack;
  NARU_CHECK(mqtt::decode_connack(frame, options.version, connack) == mqtt::DecodeError::none);
  if (connack.reason != mqtt::ReasonCode::success) return wire_->cut();
  world_.trace(options.id, " is connected to ", wire_->server().name);
  world_.count("connections");
  state_ = State::connected;
  if (waiting_.empty()) retry_pause_ = 0;
  if (!options.filters.empty()) {
    Bytes entries, packet;
    for (const Bytes& filter : options.filters)
      mqtt::append_entry(entries, {filter, mqtt::Qos::at_least_once});
    mqtt::encode(mqtt::Subscribe{new_packet_id(), 0, mqtt::SubscribeEntries{entries}},
                 options.version, packet);
    send(packet);
    ++other_requests_;
  }
  for (const auto& notify : on_connected) notify(connack.session_present);
}

void MqttClient::on_puback(const mqtt::Frame& frame) {
  mqtt::Ack ack;
  NARU_CHECK(mqtt::decode_ack(frame, options.version, ack) == mqtt::DecodeError::none);
  if (sent_ == 0 || waiting_.front().packet_id != ack.packet_id) {
    world_.fail(options.id + " got a PUBACK out of order");
    return wire_->cut();
  }
  const Outgoing message = std::move(waiting_.front().message);
  waiting_.pop_front();
  --sent_;
  retry_pause_ = 0;
  if (message.on_answer) message.on_answer(static_cast<unsigned>(ack.reason) < 0x80);
}

void MqttClient::receive(const mqtt::Frame& frame) {
  using enum mqtt::PacketType;
  const mqtt::PacketType type = mqtt::type_of(frame);
  if (type == connack) return on_connack(frame);
  if (type == puback) return on_puback(frame);
  if (type == suback || type == pingresp) --other_requests_;
  // A full disk refuses a subscription, and the client tries again on its next connection.
  if (type == suback && static_cast<std::uint8_t>(frame.body.back()) >= 0x80) {
    drop_connection();
    retry_at_ = world_.wall() + rng_.below(hour_ms);
  }
  if (type != mqtt::PacketType::publish) return;
  mqtt::Publish message;
  NARU_CHECK(mqtt::decode_publish(frame, options.version, message) == mqtt::DecodeError::none);
  for (const auto& notify : on_message) notify(message);
  if (message.qos == mqtt::Qos::at_most_once) return;
  Bytes packet;
  mqtt::encode_ack(packet, options.version, puback, message.packet_id, mqtt::ReasonCode::success);
  send(packet);
}

void MqttClient::send_waiting() {
  Bytes packets;
  for (; sent_ < std::min(waiting_.size(), options.window); ++sent_) {
    Waiting& next = waiting_[sent_];
    const bool is_repeat = next.packet_id != 0;
    if (!is_repeat) next.packet_id = new_packet_id();
    const Outgoing& message = next.message;
    const mqtt::PublishHead head{is_repeat, mqtt::Qos::at_least_once, false, next.packet_id};
    Bytes properties = message.properties;
    const WallMillis age = message.made_at != 0 ? world_.wall() - message.made_at : 0;
    if (options.claims_age && age >= mqtt::live_age_ms) mqtt::add_age(properties, age);
    mqtt::encode_publish(packets, options.version, head, message.topic, properties,
                         message.payload);
    if (message.on_sent) message.on_sent();
  }
  if (packets.empty() && world_.now() - last_sent_ > Seconds{client_keep_alive_s}) {
    mqtt::encode(mqtt::Pingreq{}, options.version, packets);
    ++other_requests_;
  }
  if (!packets.empty()) send(packets);
}

void MqttClient::step() {
  if (!wire_ && has_network_ && world_.wall() >= retry_at_) connect();
  if (!wire_) return;
  if (!awaits_answer()) awaits_since_ = world_.now();
  unread_ += wire_->step();
  for (mqtt::Frame frame; mqtt::next_frame(unread_, 0, frame) == mqtt::Framing::complete;) {
    awaits_since_ = world_.now();
    receive(frame);
    if (!wire_) return;
    unread_.erase(0, frame.size);
  }
  if (wire_->is_closed() || world_.now() - awaits_since_ > client_answer_timeout)
    return drop_connection();
  if (is_connected()) send_waiting();
}

bool MqttClient::is_busy() const {
  return wire_ && (wire_->is_busy() || wire_->is_closed() || awaits_answer() || has_unanswered());
}

WallMillis MqttClient::next_event() const { return !wire_ && has_network_ ? retry_at_ : no_event; }

}  // namespace naru::test
