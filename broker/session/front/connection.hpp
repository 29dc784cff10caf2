// broker/session/front/connection.hpp
//
// Connection is the front's record of one network connection: its protocol state, its output and,
// for a clean session, the session itself.
//
//   awaiting_connect --CONNECT--> attaching --Attached--> live --either side ends it--> closing
//        a slow password check or an HTTP service: --> judging --answer--> attaching
//        SCRAM:                                    --> proving --proof-->  attaching
//
// Plain data, used on the shard that has the socket and owned by ConnectionTable. The output and
// the queue are bounded by the settings, the acknowledgements by the Receive Maximum.
#pragma once

#include "broker/mqtt/topic_aliases.hpp"
#include "broker/session/context/shard_output.hpp"
#include "broker/session/front/connection_state.hpp"
#include "broker/session/hop/hop.hpp"

namespace naru::broker {

struct Connection {
  enum class State : std::uint8_t { awaiting_connect, judging, proving, attaching, live, closing };

  // Returns true in the states in which packets are processed.
  bool takes_input() const {
    return state == State::awaiting_connect || state == State::proving || state == State::live;
  }
  // Returns true once the client is authenticated, until the connection closes.
  bool is_accepted() const { return state == State::attaching || state == State::live; }
  bool is_live() const { return state == State::live; }
  bool is_closing() const { return state == State::closing; }
  bool is_v5() const { return version == mqtt::Version::v5; }
  bool is_persistent() const { return session != 0; }
  // Returns true while it waits for the next leader of its lane; see Resumption.
  bool is_suspended() const { return reading.is_blocked_by(ReadBlock::failover); }
  GatewayState& as_gateway() {
    if (!gateway) gateway = std::make_unique<GatewayState>();
    return *gateway;
  }
  bool is_gateway_bridge() const { return gateway && gateway->is_granted; }

  // The fields that every message touches come first, to share cache lines.
  ConnectionId id = 0;
  SessionNumber session = 0;  // 0: a clean session.
  Bytes output;               // For the socket; sent once per event loop iteration.
  ReadState reading;
  TrafficState traffic;
  [[no_unique_address]] AccessState access;  // Its padding holds the next six members.
  State state = State::awaiting_connect;
  mqtt::Version version = mqtt::Version::v3_1_1;
  bool dirty : 1 = false;                      // Listed in ShardOutput::dirty.
  bool is_traced : 1 = false;                  // Set while Tracer follows the connection.
  bool awaits_report : 1 = false;              // Set while TrafficMeter lists the connection.
  bool is_counted : 1 = false;                 // Set by TrafficMeter's first report.
  [[no_unique_address]] TopicAliases aliases;  // Its padding holds the next member.
  std::uint32_t packet_size_max = 0;           // The client's Maximum Packet Size; 0: none.
  OutboundState outbound;
  InboundState inbound;

  std::uint64_t epoch = 0;  // Orders the connections of one client id.
  Peer peer;
  Bytes client_id;
  Bytes identity;                         // The user name.
  std::unique_ptr<GatewayState> gateway;  // Null until as_gateway() is called.
  HandshakeState handshake;
  [[no_unique_address]] SubscriptionState subscriptions;  // Its padding holds the next member.
  LaneId lane = 0;
};

}  // namespace naru::broker
