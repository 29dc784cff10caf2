// broker/session/front/handshake.hpp
//
// Handshake takes a connection from CONNECT to CONNACK: it hands the connection to the shard of
// its client id, authenticates the client, checks its will, and attaches it to its lane's leader.
// A step that takes time keeps the CONNECT and decodes it again when the answer arrives.
//
// No IO. Used on one shard's thread and owned by Front. Spec: MQTT 5.0 sections 3.1 and 3.2.
#pragma once

#include "broker/session/front/authorizer.hpp"
#include "broker/session/front/ban_check.hpp"
#include "broker/session/front/read_gate.hpp"
#include "broker/session/front/scram_exchange.hpp"
#include "broker/session/publish/publisher.hpp"

namespace naru::broker {

inline constexpr BytesView leader_unreachable = "the node that owns the session is unreachable";

// Returns true for a client without a session to resume, a session to keep or a will.
inline bool needs_no_leader(const Connection& c) {
  return c.handshake.clean_start && c.handshake.granted_expiry_s == 0 && !c.handshake.has_will;
}

class Handshake {
 public:
  Handshake(FrontContext& context, ConnectionTimers& timers, Disconnector& disconnector,
            ReadGate& read_gate, Authorizer& authorizer, const Gate& gate, Publisher& publisher)
      : context_(context),
        timers_(timers),
        disconnector_(disconnector),
        read_gate_(read_gate),
        authorizer_(authorizer),
        gate_(gate),
        publisher_(publisher),
        scram_(context, disconnector, gate) {}

  // Handles a packet that arrives before CONNACK. Returns false if the connection was handed to
  // another shard: `c` is then destroyed, and that shard must get this packet again.
  bool on_packet(Connection& c, const mqtt::Frame& frame);
  // Handles an AUTH packet after CONNACK.
  void on_auth(Connection& c, const mqtt::Frame& frame) { scram_.reauthenticate(c, frame); }
  // Takes the answer to an Application in ShardOutput.
  void on_admission(ConnectionId id, const Admission& admission);
  // acl_http_url has answered the question about the will's topic.
  void on_will_answered(Connection& c);
  // Resumes the CONNECTs that waited in awaits_records().
  void on_records_read();
  // Also resumes them, once they have waited long enough.
  void on_time() {
    if (has_waiters_ && !awaits_records()) on_records_read();
  }
  void on(const hop::Attached& attached);
  void on_connect_timeout(Connection& c);
  // Accepts the client if it needs_no_leader(), and rejects it otherwise. The lane's leader learns
  // of the client when it is reachable again.
  void attach_without_leader(Connection& c);
  BanCheck ban_check() { return {context_, disconnector_, gate_}; }

 private:
  bool on_connect(Connection& c, const mqtt::Frame& frame);
  // Decodes the packet and fills in the user name and client id that the listener derives. Returns
  // false if the client was rejected. `connect` views the packet and the connection.
  bool decode(Connection& c, const mqtt::Frame& frame, mqtt::Connect& connect);
  // Returns true if the client id belongs to another shard; `c` is then destroyed.
  bool hand_over(Connection& c, BytesView client_id);
  Admission authenticate(const Connection& c, const mqtt::Connect& connect) const;
  // Returns true while CONNECTs have to wait for the first copy of the record set.
  bool awaits_records();
  void resume(Connection& c, Admission admission);
  void decide(Connection& c, mqtt::Connect& connect, const mqtt::Frame& frame,
              const Admission& admission);
  mqtt::ReasonCode identify(Connection& c, const mqtt::Connect& connect,
                            const Admission& admission);
  void attach(Connection& c, const mqtt::Connect& connect);
  void on_attach_refused(Connection& c, hop::AttachResult result);
  // Counts the rejection in refused_connects.
  void reject(Connection& c, mqtt::ReasonCode reason, BytesView text = {});

  FrontContext& context_;
  ConnectionTimers& timers_;
  Disconnector& disconnector_;
  ReadGate& read_gate_;
  Authorizer& authorizer_;
  const Gate& gate_;
  Publisher& publisher_;
  ScramExchange scram_;
  bool has_waiters_ = false;  // Set while a CONNECT awaits the records.
  // Set by the first such CONNECT. Store time would leap when the node learns how long it was down.
  std::optional<Instant> first_wait_at_;
};

}  // namespace naru::broker
