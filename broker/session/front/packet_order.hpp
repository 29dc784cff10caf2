// broker/session/front/packet_order.hpp
//
// Which packet of a connection has to wait for the answers to earlier ones, or for its turn.
//
// Sans-IO; on the shard that has the connection. Asked by Front::receive() before each packet.
#pragma once

#include <limits>

#include "broker/mqtt/decoder.hpp"
#include "broker/session/front/connection.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

inline bool changes_filters(const mqtt::Frame& frame) {
  const mqtt::PacketType type = mqtt::type_of(frame);
  return type == mqtt::PacketType::subscribe || type == mqtt::PacketType::unsubscribe;
}

// The lanes of lasting sessions and of groups take one packet of filters a commit.
inline bool would_pile_up_filters(const Connection& c) {
  const std::size_t open = std::size_t{c.subscribes_open} + c.unsubscribes_open;
  if (c.given_up) return open != 0;  // It is kept until no SUBSCRIBE is open.
  if (c.session == 0 && c.joining.empty()) return false;
  return open >= (c.brings_filters ? 1 : limits::open_filter_packets);
}

// What a client subscribes to and then publishes comes back to it, however fast it was.
inline bool waits_for_subscribe(Connection& c, const mqtt::Frame& frame) {
  const bool publishes = mqtt::type_of(frame) == mqtt::PacketType::publish;
  const bool full = c.subscribes_open == std::numeric_limits<std::uint16_t>::max();
  if (c.subscribes_open != 0 && (publishes || full)) c.packet_waits = true;
  if (changes_filters(frame) && would_pile_up_filters(c)) c.packet_waits = true;
  return c.packet_waits;
}

// It shows beforehand that many filters, or many bytes, are heavy. True: it is news.
inline bool note_long_packet(Connection& c, const mqtt::Frame& frame) {
  if (frame.size <= limits::light_filter_packet_bytes) return false;
  if (changes_filters(frame) && !c.brings_filters) {
    c.brings_filters = true;
  } else if (c.is_heavy || frame.size <= limits::light_packet_bytes) {
    return false;
  }
  c.is_heavy = true;
  return true;
}

}  // namespace naru::broker
