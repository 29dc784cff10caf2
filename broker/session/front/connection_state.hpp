// broker/session/front/connection_state.hpp
//
// The parts of a Connection. Each belongs to the class of the front that its comment names.
//
// Plain data, used on the shard that has the socket.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "broker/auth/gate.hpp"
#include "broker/auth/scram.hpp"
#include "broker/mqtt/types.hpp"
#include "broker/session/context/filter_list.hpp"
#include "broker/session/context/pressure.hpp"
#include "broker/session/front/ack_ring.hpp"
#include "broker/session/front/grants.hpp"
#include "broker/session/front/message_dates.hpp"
#include "broker/session/front/send_window.hpp"
#include "broker/session/front/throttle.hpp"
#include "broker/session/front/unanswered_requests.hpp"
#include "broker/session/front/waiting_messages.hpp"
#include "broker/session/front/written_deliveries.hpp"
#include "broker/session/hop/hops_of_traffic.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/lazy_map.hpp"

namespace naru::broker {

// A reason why no further packet of a connection is processed.
enum class ReadBlock : std::uint8_t {
  // Set when a publish could not be stored, since those that were read meanwhile would fail too,
  // and when `rule_steps` reaches its limit. Cleared when every pending publish is answered.
  draining_acks = 1,
  // Set when the next packet must follow a pending SUBACK, UNSUBACK or route update from another
  // node; cleared when one arrives. The packet is then checked again.
  packet_order = 2,
  // Set when the connection is announced to a new leader of its lane; cleared by the answer. The
  // client may have connected and published elsewhere meanwhile.
  presence = 4,
  // Set by a SUBSCRIBE that needs retained messages; cleared when every shard has sent its first.
  retained_search = 8,
  // Set while a question to acl_http_url is unanswered.
  permissions = 16,
  // Set from the loss of a replicated lane's leader until the next one has taken over the session.
  // The connection ends at held_until.
  failover = 32,
  // Set while a request for a certificate is unanswered.
  provisioning = 64,
  // Set while a publish that asks for a command is unanswered.
  command_request = 128,
};

// Belongs to ReadGate. The other parts set and clear their own ReadBlock.
struct ReadState {
  void block(ReadBlock reason) { blocks |= static_cast<std::uint8_t>(reason); }
  void unblock(ReadBlock reason) {
    blocks &= static_cast<std::uint8_t>(~static_cast<unsigned>(reason));
  }
  bool is_blocked_by(ReadBlock reason) const {
    return (blocks & static_cast<std::uint8_t>(reason)) != 0;
  }

  std::uint8_t blocks = 0;        // A set of ReadBlock.
  Pressure waits_on = 0;          // The full queues that the next packet would add to.
  bool paused = false;            // The socket is not read until the front resumes the connection.
  bool is_heavy = false;          // See turn_budget.hpp.
  bool next_has_filters = false;  // The next packet is a long SUBSCRIBE or UNSUBSCRIBE.
  bool next_is_ack = false;       // The next packet is an acknowledgement that the window awaits.
  // Set when a request of an MQTT 3 client could not be stored; see Disconnector::on_not_stored().
  bool is_held = false;
  Instant last_received;                  // The keep-alive counts from here.
  Instant held_until = Instant::never();  // When a held or suspended connection ends.
  std::unique_ptr<InputRate> rate;        // Null: no rate limit applies.
};

// Belongs to TrafficMeter.
struct TrafficState {
  WallMillis last_packet = 0;  // 0 until bytes have arrived.
  WireBytes bytes;             // Not reported yet.
};

// Belongs to Authorizer.
struct AccessState {
  const Acl* token_acl() const { return granted ? granted->token_acl.get() : nullptr; }
  const TokenRole* role_limit() const { return granted ? granted->role_limit.get() : nullptr; }
  DeviceCredential* device() const { return granted ? granted->device.get() : nullptr; }
  // Returns true if the client may only ask for a certificate.
  bool is_claim() const {
    return device() != nullptr && device()->kind != DeviceCredential::Kind::device;
  }
  // Returns true if the user name is authenticated. Bridges and certificates need no proof.
  bool is_verified() const { return !has_proof || proof != 0; }
  bool has_acl() const { return acl || token_acl() != nullptr; }
  // Returns when the client's token expires; 0: never.
  WallMillis expires_at() const { return granted ? granted->end_at : 0; }
  Grants& grants() {
    if (!granted) granted = std::make_unique<Grants>();
    return *granted;
  }
  void set_proof(std::uint64_t credential) {
    has_proof = true;
    proof = credential;
  }

  std::shared_ptr<const Acl> acl;    // The listener's. Null: the listener allows everything.
  std::unique_ptr<Grants> granted;   // Null until grants() is called.
  std::uint64_t proof = 0;           // Identifies the credential, so that a reload can check it.
  std::uint32_t open_questions = 0;  // To acl_http_url.
  bool has_proof : 1 = false;        // False for a bridge of this broker or a certificate's user.
  bool asks_service : 1 = false;     // The listener has acl_http_url.
  bool review_due : 1 = false;       // Set by a reload; cleared when the filters are checked again.
  bool in_review : 1 = false;        // Set until acl_http_url has answered for those filters.
};

// Belongs to Outbound. Mostly for clean sessions: a persistent session's queue is in its lane.
struct OutboundState {
  [[no_unique_address]] SendWindow window;  // Its padding holds the next member.
  bool has_deferred_commands = false;       // Set when a command found the window full.
  bool connack_sent = false;           // Set when the socket has taken the CONNACK; never cleared.
  WaitingMessages waiting;             // For room in the window or in the output buffer.
  LazyMap<mqtt::PacketId, Lent> lent;  // Messages of groups that are in flight.
  LazyMap<mqtt::PacketId, Bytes> commands;     // The ids of the commands that are in flight.
  std::unique_ptr<WrittenDeliveries> written;  // Of a persistent session in a replicated cluster.
  // Queued QoS 0 messages that the lane counts as in flight until the output has drained.
  std::unique_ptr<std::vector<mqtt::PacketId>> unsent_qos0;

  WrittenDeliveries& written_deliveries() {
    if (!written) written = std::make_unique<WrittenDeliveries>();
    return *written;
  }
};

// A clean session's QoS 2 message between PUBLISH and PUBREL.
struct UnreleasedMessage {
  storage::MessageRef message;
  StoreMillis due_at = 0;  // Of a delayed publish; 0: not delayed.
};

// Belongs to Inbound.
struct InboundState {
  AckRing acks;                 // PUBACKs and PUBRECs, in the order of their publishes.
  std::uint64_t publishes = 0;  // Numbers the messages of this connection.
  // A persistent session's QoS 2 publishes that its lane is storing, with their position in `acks`.
  LazyMap<mqtt::PacketId, std::uint64_t> storing;
  LazyMap<mqtt::PacketId, UnreleasedMessage> unreleased;
  std::uint64_t unreleased_bytes = 0;
  std::uint16_t repeats = 0;     // Retransmissions of a publish in `storing`; each awaits a PUBREC.
  std::uint16_t open_qos2 = 0;   // Accepted QoS 2 publishes that have no PUBCOMP yet.
  std::uint32_t rule_steps = 0;  // The RuleCost of its publishes since `acks` was last empty.
  // Of a persistent session in a replicated cluster. Subscriptions uses it too.
  std::unique_ptr<UnansweredRequests> unanswered;
};

// A SUBSCRIBE whose SUBACK waits until its groups have registered the new member.
struct PendingJoin {
  std::vector<std::pair<std::size_t, storage::FilterRow>> groups;  // With their index in `codes`.
  Bytes codes;
  std::vector<storage::FilterRow> retained_for;
  std::size_t missing = 0;  // Groups that have not answered.
};

// Belongs to Subscriptions.
struct SubscriptionState {
  FilterList filters;  // Of a clean session; a persistent session's are in its lane.
  LazyMap<mqtt::PacketId, PendingJoin> joins;
  // The filters that were unsubscribed while a SUBSCRIBE was pending. Null when none is pending.
  std::unique_ptr<std::set<Bytes>> removed;
  std::uint16_t pending_subscribes = 0;    // Not in effect yet.
  std::uint16_t pending_unsubscribes = 0;  // Without their UNSUBACK.
};

// Belongs to Gateways and HandedCommands. Most connections have none.
struct GatewayState {
  std::map<Bytes, WallMillis, std::less<>> devices;  // Attached, and since when.
  std::set<Bytes> refused;  // Those of a bridge that the ACL does not allow yet.
  Bytes bridge_node;        // Set for a Naru bridge that has asked for the gateway protocol.
  bool is_granted = false;  // Set if its CONNACK has granted that.
  MessageDates dates;
  WallMillis last_gap = 0;  // Of a bridge: its reports up to this time may be incomplete.

  // A command from one of this broker's bridges that awaits the client's PUBACK.
  mqtt::PacketId handed_id = 0;
  storage::MessageRef handed;
  Instant handed_at;
  std::function<void(bool is_acknowledged)> on_handed;
};

// A SCRAM exchange in progress.
struct ScramDialogue {
  ScramServer server;
  Bytes user;
  std::uint64_t proof = 0;  // 0: the user has no SCRAM credential, and the exchange will fail.
};

// Kept from CONNECT to CONNACK if the decision takes more than one step.
struct PendingConnect {
  Bytes packet;         // The body of the CONNECT.
  Bytes scram_user;     // The user that the client claims to be, not yet authenticated.
  Bytes scram_final;    // The server's final SCRAM message, which goes into the CONNACK.
  Admission admission;  // Kept while CONNECT waits for acl_http_url or the record set.
  hop::Attach attach;   // Kept while a replicated lane has no leader for it.
};

// Belongs to Handshake: what CONNECT requested and CONNACK granted.
struct HandshakeState {
  std::unique_ptr<PendingConnect> pending;
  std::unique_ptr<ScramDialogue> scram;
  StoreMillis accepted_at = 0;
  std::uint32_t requested_expiry_s = 0;
  std::uint32_t granted_expiry_s = 0;
  std::uint16_t requested_keep_alive_s = 0;
  std::uint16_t keep_alive_s = 0;
  std::uint16_t receive_maximum = 65'535;
  bool clean_start : 1 = false;
  bool has_will : 1 = false;
  bool client_id_assigned : 1 = false;
  bool wants_response_information : 1 = false;
  bool wants_reasons : 1 = false;  // Request Problem Information.
  bool by_scram : 1 = false;       // The client may re-authenticate.
  bool is_bridge : 1 = false;      // Another broker's: No Local and Retain As Published apply.
};

}  // namespace naru::broker
