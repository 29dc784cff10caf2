// broker/session/front/will.hpp
//
// Validates the will of a CONNECT, and encodes it for the client's lane.
//
// No IO. Called by Handshake on the connection's shard.
#pragma once

#include "broker/session/front/authorizer.hpp"

namespace naru::broker {

struct WillVerdict {
  mqtt::ReasonCode reason{};  // Success if the CONNECT may go on.
  Bytes why{};                // The Reason String; empty for that of the code.
};

// Returns success, or the code and reason string that reject the CONNECT. Removes the will of an
// MQTT 3 client that may not publish to its topic, and accepts the client, as mosquitto does.
// REQUIRES: Authorizer::has_answer() for the will's topic.
WillVerdict check_will(FrontContext& context, Authorizer& authorizer, const Connection& c,
                       std::optional<mqtt::Will>& will);

storage::WillRow encode_will(const Connection& c, const mqtt::Will& will,
                             const storage::Origin& origin, WallMillis now);

}  // namespace naru::broker
