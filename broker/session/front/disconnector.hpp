// broker/session/front/disconnector.hpp
//
// Disconnector ends connections. It writes the last packet, detaches the client from its lane,
// and lists the connection in ShardOutput::closing. The Connection stays valid, in the state
// `closing`, until the socket is gone.
//
// No IO. Used on one shard's thread and owned by Front.
#pragma once

#include <functional>
#include <optional>
#include <utility>

#include "broker/mqtt/decoder.hpp"
#include "broker/session/front/connection_timers.hpp"
#include "broker/session/front/recent_detaches.hpp"

namespace naru::broker {

class Disconnector {
 public:
  // Called once for each connection that ends, to drop its subscriptions and queued messages.
  using ReleaseSession = std::function<void(Connection&)>;

  Disconnector(FrontContext& context, ConnectionTimers& timers, ReleaseSession release_session)
      : context_(context), timers_(timers), release_session_(std::move(release_session)) {}

  // Sends DISCONNECT to an MQTT 5 client, has the will published and closes the connection.
  void disconnect(Connection& c, mqtt::ReasonCode reason, BytesView text = {});
  // Sends a CONNACK with a failure code and closes the connection.
  void reject(Connection& c, mqtt::ReasonCode reason, BytesView text = {});
  // Closes the connection without a packet to the client or a hop to its lane.
  void close(Connection& c);

  // These log the client's fault and disconnect.
  void on_protocol_error(Connection& c, mqtt::ReasonCode reason, mqtt::PacketType in,
                         BytesView fault);
  void on_decode_error(Connection& c, const mqtt::Frame& frame, mqtt::DecodeError error);
  // `bytes` begin with a packet that is malformed or too large.
  void on_bad_frame(Connection& c, mqtt::Framing framing, mqtt::Frame frame, BytesView bytes);
  // Takes back what was written after `size_before` and disconnects, if that exceeds the client's
  // Maximum Packet Size: the response must not be sent, and the client cannot go on without it.
  void disconnect_if_too_large(Connection& c, std::size_t size_before);

  // A request could not be stored and its acknowledgement cannot say so. An MQTT 5 client is
  // disconnected. An MQTT 3 client is held, and disconnected later, as its back-off. Meanwhile its
  // QoS 1 and 2 publishes get no acknowledgement, so it resends them in order. Inbound ignores
  // those, except for replies and requests of a device. All other packets are handled.
  // The client's leader is told, and lets its commands wait.
  void on_not_stored(Connection& c);
  // When the disk has space again, held clients are disconnected soon, so that they reconnect.
  void set_disk_space(bool has_space);

  void on_disconnect_packet(Connection& c, const mqtt::Frame& frame);
  void on(const hop::Evict& evict);
  // Destroys the Connection.
  void on_socket_closed(ConnectionId id);
  // Closes all connections with 0x8B (Server shutting down).
  void shut_down();
  RecentDetaches& recent_detaches() { return recent_; }

 private:
  void detach(Connection& c, bool publish_will, mqtt::ReasonCode reason,
              std::optional<std::uint32_t> expiry_s);

  FrontContext& context_;
  ConnectionTimers& timers_;
  ReleaseSession release_session_;
  RecentDetaches recent_;
  bool has_disk_space_ = true;
};

}  // namespace naru::broker
