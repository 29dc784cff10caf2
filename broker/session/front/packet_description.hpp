// broker/session/front/packet_description.hpp
//
// Describes a packet for a trace. A description has only the fields that this code names, so it has
// no password, authentication data, correlation data, user property or payload of a will.
//
// Pure. Any thread. A description has at most 16 filters or reason codes.
#pragma once

#include "broker/mqtt/decoder.hpp"
#include "broker/session/context/client_traces.hpp"
#include "broker/session/front/connection.hpp"

namespace naru::broker {

// Call it before the connection processes a packet from the client. A packet that cannot be
// decoded is described by its size and its fault.
TraceLine describe_packet(const Connection& c, const mqtt::Frame& frame,
                          TraceLine::Direction direction);

}  // namespace naru::broker
