// test/sim/fleet/mqtt_client.hpp
//
// MqttClient is the MQTT library of a model device. It connects whenever it has a network, retries
// with a growing pause, and publishes at QoS 1, in order and until it has an answer.
//
// Owned by World, which steps it.
#pragma once

#include <deque>
#include <functional>

#include "broker/mqtt/decoder.hpp"
#include "test/sim/fleet/wire.hpp"

namespace naru::test {

class MqttClient {
 public:
  struct Options {
    Bytes id;
    mqtt::Version version = mqtt::Version::v5;
    bool is_persistent = true;
    std::vector<Bytes> filters{};  // Subscribed at QoS 1 after each CONNACK.
    std::size_t window = 10;       // Publishes without an answer.
    WireQuality wire{};
    Server* broker = nullptr;  // Null: any server of the fleet's broker.
    Bytes user{};              // Empty: anonymous.
    bool claims_age = false;   // It adds `naru-age` to a message that has waited for a second.
  };
  struct Outgoing {
    Bytes topic, payload;
    Bytes properties{};
    std::function<void()> on_sent{};  // Called for each attempt.
    // A refusal is an MQTT 5 reason code. The message is not sent again after one.
    std::function<void(bool is_accepted)> on_answer{};
    WallMillis made_at = 0;  // For Options::claims_age. 0: it has no age.
  };

  MqttClient(World& world, Options its_options, Rng rng)
      : options(std::move(its_options)), world_(world), rng_(rng) {}

  void publish(Outgoing message) { waiting_.push_back({std::move(message)}); }
  void set_network(bool has_network);

  bool has_network() const { return has_network_; }
  bool is_connected() const { return state_ == State::connected; }
  bool has_unanswered() const { return !waiting_.empty(); }
  Server* server() const { return wire_ ? &wire_->server() : nullptr; }

  // ---- for World
  void step();
  bool is_busy() const;
  bool has_bytes_in_flight() const { return wire_ && wire_->is_busy(); }
  WallMillis next_event() const;

  Options options;  // A change applies to the next connection.
  // Each is called after the CONNACK; its publishes follow the SUBSCRIBE.
  std::vector<std::function<void(bool has_session)>> on_connected;
  // Each is called before the PUBACK is sent.
  std::vector<std::function<void(const mqtt::Publish&)>> on_message;

 private:
  enum class State : std::uint8_t { away, connecting, connected };
  struct Waiting {
    Outgoing message;
    mqtt::PacketId packet_id = 0;  // 0 until it is first sent.
  };

  void connect();
  void drop_connection();
  void receive(const mqtt::Frame& frame);
  void on_connack(const mqtt::Frame& frame);
  void on_puback(const mqtt::Frame& frame);
  void send_waiting();
  void send(const Bytes& packet);
  mqtt::PacketId new_packet_id();
  bool awaits_answer() const {
    return state_ == State::connecting || sent_ != 0 || other_requests_;
  }

  World& world_;
  Rng rng_;
  std::unique_ptr<Wire> wire_;
  State state_ = State::away;
  bool has_network_ = true;
  Bytes unread_;
  std::deque<Waiting> waiting_;
  std::size_t sent_ = 0;            // The first of `waiting_`, on this connection.
  std::size_t other_requests_ = 0;  // SUBSCRIBE and PINGREQ without an answer.
  mqtt::PacketId last_packet_id_ = 0;
  Instant last_sent_, awaits_since_;
  WallMillis retry_at_ = 0, retry_pause_ = 0;
};

}  // namespace naru::test
