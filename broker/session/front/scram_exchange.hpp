// broker/session/front/scram_exchange.hpp
//
// ScramExchange authenticates a client with SCRAM-SHA-256 in AUTH packets, at CONNECT and again
// while it is connected (MQTT 5.0 section 4.12). It ends the connection on any failure.
//
// No IO. Used on one shard's thread and owned by Handshake.
#pragma once

#include <optional>

#include "broker/auth/gate.hpp"
#include "broker/session/front/disconnector.hpp"

namespace naru::broker {

class ScramExchange {
 public:
  ScramExchange(FrontContext& context, Disconnector& disconnector, const Gate& gate)
      : context_(context), disconnector_(disconnector), gate_(gate) {}

  // Answers a CONNECT that names an Authentication Method with a challenge. Returns false if the
  // client was rejected.
  bool begin(Connection& c, const mqtt::Connect& connect);
  // Handles the packet that follows the challenge. Returns nothing if the connection has ended.
  std::optional<Admission> finish(Connection& c, const mqtt::Frame& frame);
  // Handles an AUTH packet after CONNACK.
  void reauthenticate(Connection& c, const mqtt::Frame& frame);

 private:
  // Starts a dialogue. Returns nothing if the message is malformed or SCRAM is not offered.
  std::optional<Bytes> challenge(Connection& c, BytesView client_first);
  void send_auth(Connection& c, mqtt::ReasonCode reason, BytesView data);
  void reject(Connection& c, mqtt::ReasonCode reason, BytesView why);
  void disconnect(Connection& c, BytesView why);

  FrontContext& context_;
  Disconnector& disconnector_;
  const Gate& gate_;
};

}  // namespace naru::broker
