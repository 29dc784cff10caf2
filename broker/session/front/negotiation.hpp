// broker/session/front/negotiation.hpp
//
// Fits what a CONNECT requests to the broker's limits, and states the result in the CONNACK.
//
// No IO. Called by Handshake on the connection's shard.
#pragma once

#include "broker/mqtt/decoder.hpp"
#include "broker/session/front/connection.hpp"

namespace naru::broker {

// Sets keep-alive, session expiry, Receive Maximum and topic aliases of the connection.
void negotiate(Connection& c, const mqtt::Connect& connect, const ShardSettings& settings);

// Appends a successful CONNACK to the connection's output.
void write_connack(Connection& c, bool session_present, const ShardSettings& settings,
                   WallMillis now);

}  // namespace naru::broker
