// broker/session/front/front.hpp
//
// Front is the MQTT side of one shard. It cuts the bytes of each connection into packets and gives
// every packet and event to the part that owns its state. ShardCore gives hops to the parts
// directly. Each part calls only the parts that are declared before it below.
//
// No IO: bytes, hops and time go in, and output gathers in each Connection and in ShardOutput.
// Used on one shard's thread and owned by ShardCore. The constructor's arguments must outlive it.
#pragma once

#include <set>

#include "broker/session/front/device_access.hpp"
#include "broker/session/front/handshake.hpp"
#include "broker/session/front/inbound.hpp"
#include "broker/session/front/mapped_devices.hpp"
#include "broker/session/front/missed_subscribers.hpp"
#include "broker/session/front/outbound.hpp"
#include "broker/session/front/resumption.hpp"
#include "broker/session/front/subscriptions.hpp"

namespace naru::broker {

class Front {
 public:
  Front(const ShardSettings& settings, ShardRoutes& routes, const Gate& gate, Publisher& publisher,
        ShardOutput& output, ShardCounters& counters, RetainedAsker& retained, Rng rng);
  Front(const Front&) = delete;
  Front& operator=(const Front&) = delete;

  // ---- sockets ----
  void opened(ConnectionId id, Peer peer);
  // Replaces the peer with what TLS or a PROXY header revealed, before the first packet.
  void introduce(ConnectionId id, Peer peer);
  // Call for all bytes that pass the socket, before receive() gets their content.
  void count(ConnectionId id, WireBytes bytes) {
    if (Connection* const c = context_.connections.find(id))
      context_.traffic.count(*c, bytes, context_.now, context_.wall);
  }
  // Processes whole packets and returns the number of bytes consumed. The caller offers the rest
  // again when more has arrived, or when the connection is in ShardOutput::resumed.
  std::size_t receive(ConnectionId id, BytesView bytes);
  // The socket is gone. Also called for the connections in ShardOutput::closing.
  void closed(ConnectionId id) { disconnector_.on_socket_closed(id); }
  // Returns the bytes to send, or null. The caller erases what it has sent.
  Bytes* output(ConnectionId id);
  // The caller starts to send; further output lists the connection in ShardOutput::dirty again.
  void sending(ConnectionId id);
  // The caller has erased bytes from the output. Not needed if drained() follows at once.
  void sent(ConnectionId id);
  // The socket has taken enough of the output for the connection to be served again.
  void drained(ConnectionId id);
  // Disconnects a client whose long, incomplete packet holds memory that is short.
  void refuse_unfinished(ConnectionId id);

  // ---- the event loop ----
  void on_time(Instant now, StoreMillis store_now, WallMillis wall);
  Instant next_deadline() const;
  // Returns true if no connection stays paused.
  bool resume_paused(Pressure pressure);

  // ---- the node ----
  void on_admission(ConnectionId id, const Admission& admission) {
    handshake_.on_admission(id, admission);
  }
  // Takes the answer to a RightQuestion in ShardOutput.
  void on_right(ConnectionId id, const RightAnswer& answer);
  // Applies new access files and limits, and disconnects the clients that they reject.
  // If `users` is not null, only the connections of these users are checked.
  void reload(const std::set<Bytes, std::less<>>* users = nullptr);
  // Disconnects a client that has lost its access, with 0x98 (Administrative action).
  void withdraw(ConnectionId id, BytesView why);
  void leaders_changed(const ClusterView& before);
  void shut_down() { disconnector_.shut_down(); }

  const Connection* find(ConnectionId id) const { return context_.connections.find(id); }
  const ConnectionTable& connections() const { return context_.connections; }
  Pressure pressure() const { return context_.pressure; }
  RecentRefusals& refusals() { return context_.refusals; }
  Denials& denials() { return context_.denials; }
  Tracer& tracer() { return context_.tracer; }
  Disconnector& disconnector() { return disconnector_; }
  Authorizer& authorizer() { return authorizer_; }
  Handshake& handshake() { return handshake_; }
  Subscriptions& subscriptions() { return subscriptions_; }
  Outbound& outbound() { return outbound_; }
  Gateways& gateways() { return gateways_; }
  HandedCommands& handed_commands() { return handed_commands_; }
  CommandRequests& command_requests() { return command_requests_; }
  MappedDevices& mapped_devices() { return mapped_devices_; }
  Inbound& inbound() { return inbound_; }
  DeviceAccess& device_access() { return device_access_; }
  Resumption& resumption() { return resumption_; }
  MissedSubscribers& missed_subscribers() { return missed_subscribers_; }

 private:
  // Returns false if `input` does not begin with a whole, acceptable packet.
  bool next_frame(Connection& c, BytesView input, mqtt::Frame& frame);
  // Handles a packet after CONNACK. Returns false if it was deferred and must be offered again.
  bool dispatch(Connection& c, const mqtt::Frame& frame);
  void on_deadline(Connection& c);

  FrontContext context_;
  TurnBudget& budget_;
  ConnectionTimers timers_;
  Disconnector disconnector_;
  ReadGate read_gate_;
  Authorizer authorizer_;
  Handshake handshake_;
  Subscriptions subscriptions_;
  Outbound outbound_;
  Gateways gateways_{context_, authorizer_, disconnector_, outbound_};
  HandedCommands handed_commands_{context_, outbound_};
  MappedDevices mapped_devices_{context_, outbound_};
  CommandRequests command_requests_;
  Inbound inbound_;
  MissedSubscribers missed_subscribers_;
  DeviceAccess device_access_{context_, disconnector_, read_gate_, authorizer_};
  Resumption resumption_{context_, timers_, authorizer_};
};

}  // namespace naru::broker
