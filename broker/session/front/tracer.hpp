// broker/session/front/tracer.hpp
//
// Tracer makes the lines of ClientTraces from the packets of connections and from the front's
// decisions about them. It sets and clears Connection::is_traced. Callers on the path of a packet
// test that flag first; the note functions test it themselves.
//
// It reads the broker's packets from the connection's output, so the code that writes them knows
// nothing of traces. While any trace exists, it follows each new connection until that has its
// final client id, which can come from a user name or a certificate.
//
// No IO. Used on one shard's thread and owned by FrontContext. Bounded by one line for each
// connection that it follows.
#pragma once

#include <map>
#include <optional>

#include "broker/mqtt/decoder.hpp"
#include "broker/session/front/connection_table.hpp"

namespace naru::broker {

class Tracer {
 public:
  Tracer(ClientTraces& traces, const ConnectionTable& connections)
      : traces_(traces), connections_(connections) {}

  // Starts the trace, also for the connections that exist. Returns null as ClientTraces::start().
  ClientTraces::Trace* start(const TraceSpec& spec);

  // Call before a packet is processed that arrives ahead of the CONNACK.
  void on_handshake_packet(Connection& c, const mqtt::Frame& frame) {
    if (!traces_.empty()) follow_handshake(c, frame);
  }
  // The connection has been destroyed, or handed to another shard.
  void forget(ConnectionId id) { followed_.erase(id); }

  // ---- REQUIRES: c.is_traced ----
  // Call before a later packet is processed.
  void on_packet(Connection& c, const mqtt::Frame& frame);
  // That packet will be offered again.
  void on_deferred(const Connection& c) { followed_[c.id].is_repeat = true; }
  // Call before the caller erases sent bytes from the output, and after it.
  void on_sending(Connection& c);
  void on_sent(const Connection& c) { followed_[c.id].described = c.output.size(); }

  // ---- the broker's reasons ----
  void note_denial(const Connection& c, Denial::Kind kind, BytesView topic, BytesView why);
  void note_drop(const Connection& c, DropCause cause, BytesView topic);
  // `type` is "refused" or "disconnected". Without `why`, it uses the text of the reason code.
  void note_end(const Connection& c, BytesView type, mqtt::ReasonCode reason, BytesView why);
  void note(const Connection& c, BytesView type, BytesView why);

 private:
  struct Followed {
    Bytes asked_id;                    // In CONNECT. A trace of this id also gets the lines.
    std::optional<TraceLine> connect;  // Kept until a trace is known to want it.
    std::size_t described = 0;         // The bytes of the output that need no further line.
    bool is_repeat = false;            // Set if the next packet already has its line.
  };

  void follow(Connection& c);
  void follow_handshake(Connection& c, const mqtt::Frame& frame);
  // Adds the lines that must precede a new one. Returns null if no trace records the connection.
  Followed* catch_up(const Connection& c);
  void add(const Connection& c, const Followed& followed, TraceLine line);
  void add_note(const Connection& c, TraceLine line);

  ClientTraces& traces_;
  const ConnectionTable& connections_;
  std::map<ConnectionId, Followed> followed_;  // The connections whose is_traced is set.
};

}  // namespace naru::broker
