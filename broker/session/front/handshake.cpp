#include "broker/session/front/handshake.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <boost/algorithm/hex.hpp>

#include "broker/mqtt/bridge_path.hpp"
#include "broker/mqtt/https_client_id.hpp"
#include "broker/mqtt/varint.hpp"
#include "broker/session/context/bridge_lock_id.hpp"
#include "broker/session/context/device_names.hpp"
#include "broker/session/front/answers.hpp"
#include "broker/session/front/aws_clients.hpp"
#include "broker/session/front/connection_events.hpp"
#include "broker/session/front/connection_values.hpp"
#include "broker/session/front/device_access.hpp"
#include "broker/session/front/mount_point.hpp"
#include "broker/session/front/name_ownership.hpp"
#include "broker/session/front/name_sharing.hpp"
#include "broker/session/front/negotiation.hpp"
#include "broker/session/front/report_gaps.hpp"
#include "broker/session/front/will.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

using mqtt::PacketType;
using mqtt::ReasonCode;

namespace {

// An epoch has the node's incarnation above this many bits, as in the epochs that a leader gives.
constexpr unsigned epoch_counter_bits = 40;
// How long a CONNECT waits for a replicated lane to elect a leader.
constexpr Seconds leader_wait_ms_max{5};

std::uint16_t shard_of_client(const ShardSettings& settings, BytesView client_id) {
  if (client_id.empty()) return settings.shard;
  return settings.shard_of_lane(cluster::lane_of(client_id));
}

// Returns a random id in a lane of this shard, so that the connection need not be handed over.
Bytes new_client_id(const ShardSettings& settings, BytesView prefix, Rng& rng) {
  while (true) {
    Bytes id{prefix};
    for (int i = 0; i < 4; ++i) {
      const std::uint64_t number = rng.next();
      std::array<char, 16> digits{};
      boost::algorithm::hex_lower(&number, &number + 1, digits.begin());
      id.append(digits.rbegin(), digits.rbegin() + 5);
    }
    if (shard_of_client(settings, id) == settings.shard) return id;
  }
}

// Where client ids come from user names and CONNECT has none, uses the name that a token proves.
// `connect` then views the admission.
void use_token_name(const ClientIdRule& ids, const Admission& admission, mqtt::Connect& connect) {
  const bool lacks_name = ids.from == ClientIdRule::From::user && connect.client_id.empty();
  if (lacks_name && admission.is_admitted()) connect.client_id = admission.user;
}

PendingConnect& pending_connect(Connection& c) {
  if (!c.handshake.pending) c.handshake.pending = std::make_unique<PendingConnect>();
  return *c.handshake.pending;
}

// Answers the CONNECT in place of the lane.
void accept_locally(FrontContext& context, const Connection& c) {
  const std::uint64_t counter = c.id & ((std::uint64_t{1} << epoch_counter_bits) - 1);
  const std::uint64_t epoch =
      std::uint64_t{context.settings.incarnation} << epoch_counter_bits | counter;
  context.output.hops[context.settings.place()].emplace_back(
      hop::Attached{c.id, hop::AttachResult::accepted, false, 0, epoch});
}

// Keeps the CONNECT until Handshake::resume().
void suspend(Connection& c, const mqtt::Frame& frame, Connection::State state) {
  pending_connect(c).packet = frame.body;
  c.state = state;
}

}  // namespace

bool Handshake::on_packet(Connection& c, const mqtt::Frame& frame) {
  if (c.state == Connection::State::proving) {
    if (const auto admission = scram_.finish(c, frame)) resume(c, *admission);
    return true;
  }
  if (mqtt::type_of(frame) == PacketType::connect) return on_connect(c, frame);
  disconnector_.on_protocol_error(c, ReasonCode::protocol_error, mqtt::type_of(frame), not_connect);
  return true;
}

bool Handshake::on_connect(Connection& c, const mqtt::Frame& frame) {
  mqtt::Connect connect;
  if (!decode(c, frame, connect)) return true;
  if (c.peer.refusal != ReasonCode::success) {
    const bool is_full = c.peer.refusal == ReasonCode::quota_exceeded;
    disconnector_.reject(c, c.peer.refusal,
                         is_full ? "there are too many connections" : BytesView{});
    return true;
  }
  if ((c.peer.refused_versions >> static_cast<unsigned>(c.version) & 1) != 0) {
    constexpr BytesView why = "this MQTT version is not among accept_protocol_versions";
    context_.report_denial(c, Denial::Kind::connect, {}, why);
    reject(c, ReasonCode::unsupported_protocol_version, why);
    return true;
  }
  if (hand_over(c, connect.client_id)) return false;
  if (ban_check().rejects_claimed(c, connect)) return true;
  if (connect.authentication_method) {
    if (scram_.begin(c, connect)) suspend(c, frame, Connection::State::proving);
    return true;
  }
  const Admission admission = authenticate(c, connect);
  use_token_name(client_ids_of(gate_, c), admission, connect);
  if (hand_over(c, connect.client_id)) return false;
  if (admission.verdict != Admission::Verdict::later) {
    decide(c, connect, frame, admission);
    return true;
  }
  Application application{c.id,
                          c.peer.listener,
                          std::nullopt,
                          Bytes{connect.password.value_or(BytesView{})},
                          Bytes{connect.client_id},
                          c.peer.address};
  if (connect.username) application.user = Bytes{*connect.username};
  context_.output.applications.push_back(std::move(application));
  suspend(c, frame, Connection::State::judging);
  return true;
}

bool Handshake::decode(Connection& c, const mqtt::Frame& frame, mqtt::Connect& connect) {
  const mqtt::DecodeError error = mqtt::decode_connect(frame, connect);
  // A malformed packet may have been decoded far enough for these two.
  c.version = connect.version;
  c.packet_size_max = connect.maximum_packet_size;
  if (error != mqtt::DecodeError::none) {
    ++context_.counters.refused_connects;
    const ReasonCode reason = mqtt::reason_of(error);
    context_.report_denial(c, Denial::Kind::protocol, {},
                           fault_text(reason, PacketType::connect, mqtt::text_of(error)));
    if (error == mqtt::DecodeError::unsupported_version || c.is_v5()) {
      disconnector_.reject(c, reason, mqtt::text_of(error));
    } else {
      disconnector_.close(c);  // MQTT 3 has no return code for a malformed CONNECT.
    }
    return false;
  }
  if (context_.settings.fleet.aws_iot) AwsClients::clean_user_name(connect);
  find_device_credential(context_, c, connect);
  if (connect.authentication_method && !c.peer.user_from_certificate && !connect.username) {
    if (auto user = ScramServer::user_of(connect.authentication_data.value_or(BytesView{}))) {
      pending_connect(c).scram_user = std::move(*user);
      connect.username = BytesView{pending_connect(c).scram_user};
    }
  }
  // A certificate that names its user overrides the user name in CONNECT.
  if (c.peer.user_from_certificate || c.peer.own_bridge) connect.username = c.peer.user();
  c.handshake.client_id_assigned = connect.client_id.empty();
  if (c.access.device() != nullptr) use_device_identity(c, connect);
  using From = ClientIdRule::From;
  const From from = c.peer.own_bridge ? From::client : client_ids_of(gate_, c).from;
  const BytesView asked = connect.client_id;
  if (from == From::user) connect.client_id = connect.username.value_or(BytesView{});
  if (from == From::common_name) connect.client_id = c.peer.common_name();
  const bool is_certified = c.peer.user_from_certificate && connect.username == connect.client_id;
  if (is_certified && is_program_of(context_.settings.fleet, asked, connect.client_id)) {
    connect.client_id = asked;
  }
  return true;
}

bool Handshake::hand_over(Connection& c, BytesView client_id) {
  const std::uint16_t shard = shard_of_client(context_.settings, client_id);
  if (shard == context_.settings.shard) return false;
  const ConnectionId id = c.id;
  context_.output.hand_overs.push_back({id, shard, std::move(c.peer), c.traffic.bytes});
  timers_.cancel(id);
  context_.connections.erase(id);
  return true;
}

Admission Handshake::authenticate(const Connection& c, const mqtt::Connect& connect) const {
  if (c.peer.own_bridge) return {Admission::Verdict::admitted};
  if (c.access.device() != nullptr) return admit_device(context_, c);
  if (!c.peer.user_from_certificate) {
    return gate_.admit(
        {c.peer.listener, connect.username, connect.password.value_or(BytesView{}), context_.wall});
  }
  if (!c.peer.user().empty()) return {Admission::Verdict::admitted};
  return {Admission::Verdict::refused, "the certificate has no user name"};
}

void Handshake::on_admission(ConnectionId id, const Admission& admission) {
  Connection* const c = context_.connections.find(id);
  if (c == nullptr || c->state != Connection::State::judging) return;
  if (c->access.open_questions == 0) resume(*c, admission);
}

void Handshake::on_will_answered(Connection& c) {
  resume(c, std::exchange(c.handshake.pending->admission, {}));
}

// Until the registry is read, any name may be that of a device. An unreplicated cluster has it on
// one node, whose outage must not lock out every client; their names are checked when it returns.
// A replicated node also waits for the bans and users that have changed while it was down.
bool Handshake::awaits_records() {
  constexpr Seconds wait_max{5};
  const ShardSettings& settings = context_.settings;
  const bool is_replicated = settings.cluster.is_replicated;
  const bool lacks_devices = settings.fleet.credentials && !settings.fleet.credentials->is_loaded();
  if (lacks_devices && (settings.cluster.member == 0 || is_replicated)) return true;
  if (!lacks_devices && (!is_replicated || settings.fleet.are_definitions_confirmed)) return false;
  if (!first_wait_at_) first_wait_at_ = context_.now;
  return context_.now < *first_wait_at_ + wait_max;
}

void Handshake::on_records_read() {
  has_waiters_ = false;
  for (const auto& c : context_.connections) {
    if (c->state != Connection::State::judging || c->access.open_questions != 0) continue;
    Admission& admission = c->handshake.pending->admission;
    if (admission.is_admitted()) resume(*c, std::exchange(admission, {}));
  }
}

void Handshake::resume(Connection& c, Admission admission) {
  const Bytes body = std::exchange(c.handshake.pending->packet, {});
  const mqtt::Frame frame{static_cast<std::uint8_t>(PacketType::connect) << 4, body,
                          1 + mqtt::varint_size(body.size()) + body.size()};
  mqtt::Connect connect;
  if (!decode(c, frame, connect)) return;
  if (c.access.device() != nullptr) admission = admit_device(context_, c);
  use_token_name(client_ids_of(gate_, c), admission, connect);
  // A reload may have changed where client ids come from, and with it the lane.
  const bool is_local =
      shard_of_client(context_.settings, connect.client_id) == context_.settings.shard;
  decide(
      c, connect, frame,
      is_local ? admission : Admission{Admission::Verdict::busy, "a reload changed the client id"});
}

void Handshake::decide(Connection& c, mqtt::Connect& connect, const mqtt::Frame& frame,
                       const Admission& admission) {
  if (admission.is_admitted() && !c.peer.own_bridge && awaits_records()) {
    has_waiters_ = true;
    suspend(c, frame, Connection::State::judging);
    c.handshake.pending->admission = admission;
    return;
  }
  const ReasonCode reason = identify(c, connect, admission);
  static_assert(limits::client_id_bytes == 1'024);
  if (reason == ReasonCode::client_identifier_not_valid &&
      connect.client_id.size() > limits::client_id_bytes)
    return reject(c, reason, "the client id exceeds 1,024 bytes");
  if (reason != ReasonCode::success) return reject(c, reason);
  if (ban_check().rejects_authenticated(c)) return;
  Bytes mounted;
  if (connect.will && c.peer.mount_point != nullptr &&
      !mount_topic(*c.peer.mount_point, connect.will->topic, mounted)) {
    return reject(c, ReasonCode::topic_name_invalid, mounted_topic_too_long);
  }
  if (connect.will && !authorizer_.has_answer(c, Denial::Kind::publish, connect.will->topic)) {
    suspend(c, frame, Connection::State::judging);
    c.handshake.pending->admission = admission;
    return;
  }
  const WillVerdict verdict = check_will(context_, authorizer_, c, connect.will);
  if (verdict.reason != ReasonCode::success) return reject(c, verdict.reason, verdict.why);
  attach(c, connect);
}

ReasonCode Handshake::identify(Connection& c, const mqtt::Connect& connect,
                               const Admission& admission) {
  const ClientIdRule ids = client_ids_of(gate_, c);
  const bool is_chosen = ids.from == ClientIdRule::From::client;
  const bool may_be_empty =
      c.access.is_claim() ||
      (ids.assigns_ids &&
       (c.is_v5() || (c.version == mqtt::Version::v3_1_1 && connect.clean_start)));
  if ((connect.client_id.empty() && is_chosen && !may_be_empty) ||
      connect.client_id.size() > limits::client_id_bytes ||
      mqtt::device_of_sender(connect.client_id) != connect.client_id) {
    return ReasonCode::client_identifier_not_valid;
  }
  c.client_id = connect.client_id;
  c.identity = connect.username.value_or(BytesView{});
  // An MQTT 3 bridge sets a bit of the protocol level; Naru's MQTT 5 bridge sends a property.
  c.handshake.is_bridge = connect.bridge || !mqtt::bridge_node(connect.user_properties).empty();
  if (c.peer.own_bridge) return ReasonCode::success;
  const std::vector<Bytes>& reserved = context_.settings.bridge_clients;
  if (std::ranges::find(reserved, c.client_id) != reserved.end()) {
    context_.report_denial(c, Denial::Kind::connect, {},
                           "the client id belongs to a bridge of this broker");
    return ReasonCode::client_identifier_not_valid;
  }
  return authorizer_.admit(c, connect, admission);
}

void Handshake::attach(Connection& c, const mqtt::Connect& connect) {
  const ShardSettings& settings = context_.settings;
  const bool has_name_as_id = c.handshake.client_id_assigned && !c.client_id.empty();
  if (c.client_id.empty()) {
    const Bytes prefix = choose_id_prefix(settings.fleet, gate_, c);
    c.client_id = new_client_id(settings, prefix, context_.rng);
  }
  c.lane = cluster::lane_of(c.client_id);
  negotiate(c, connect, settings);
  if (c.gateway) c.gateway->dates = MessageDates{context_.now};
  // Persistent sessions are accepted even now: their queues take memory until they are delivered.
  if (settings.low_memory && c.handshake.granted_expiry_s == 0 && !c.peer.own_bridge) {
    const ExceededLimit limit = limit_of(Denial::Kind::memory, settings);
    context_.denials.turn_away(limit, c.peer.address, context_.now);
    return disconnector_.reject(c, reason_of(limit.kind), why_of(limit));
  }
  c.state = Connection::State::attaching;
  if (has_name_as_id && needs_no_leader(c) && NameSharing{context_, disconnector_}.join(c))
    return accept_locally(context_, c);
  const bool has_leader = settings.leader_of(c.lane) != nowhere;
  const bool may_wait = settings.cluster.is_replicated && !needs_no_leader(c);
  if (!has_leader && !may_wait) return attach_without_leader(c);
  note_gap(context_, c);
  hop::Attach request = NameSharing{context_, disconnector_}.introduction_of(c);
  if (connect.will) {
    request.will = encode_will(c, *connect.will, publisher_.next_origin(), context_.wall);
  }
  if (has_leader) return void(context_.to_leader(c.lane).emplace_back(std::move(request)));
  // Resumption sends the request to the next leader.
  Connection* const older = context_.connections.find_unled(c.client_id);
  if (older != nullptr && older->state == Connection::State::attaching) {
    reject(*older, ReasonCode::server_busy, "a newer connection has this client id");
  }
  if (older == nullptr || older->is_closing()) context_.connections.add_unled(c);
  pending_connect(c).attach = std::move(request);
  c.reading.block(ReadBlock::failover);
  c.reading.held_until = context_.now + leader_wait_ms_max;
  timers_.schedule(c);
}

void Handshake::attach_without_leader(Connection& c) {
  if (!needs_no_leader(c) || is_bridge_lock(c.client_id, c.peer.address))
    return reject(c, ReasonCode::server_unavailable, leader_unreachable);
  // Unread packets of the older connection must not be processed after this one's.
  if (Connection* const older = context_.connections.find_unled(c.client_id)) {
    disconnector_.disconnect(*older, ReasonCode::session_taken_over);
  }
  context_.connections.add_unled(c);
  accept_locally(context_, c);
}

void Handshake::on(const hop::Attached& attached) {
  Connection* const c = context_.connections.find(attached.connection);
  if (c == nullptr) return;
  const bool is_beside = attached.result == hop::AttachResult::beside;
  if (is_beside) context_.connections.add_companion(*c);
  if (c->is_live()) c->reading.unblock(ReadBlock::presence);  // The answer to a hop::Present.
  if (c->state != Connection::State::attaching) return;
  if (attached.result != hop::AttachResult::accepted && !is_beside)
    return on_attach_refused(*c, attached.result);
  ++context_.counters.connects;
  c->session = attached.session;
  c->epoch = attached.epoch;
  c->handshake.accepted_at = context_.store_now;
  const std::size_t before = c->output.size();
  write_connack(*c, attached.session_present, context_.settings, context_.wall);
  disconnector_.disconnect_if_too_large(*c, before);
  if (c->is_closing()) return;
  c->state = Connection::State::live;
  if (context_.settings.cluster.member != 0 && !c->is_persistent() &&
      !context_.connections.is_companion(*c))
    context_.connections.add_clean(*c);
  report_connected(*c, context_.settings, context_.output);
  context_.send_control_packet(*c);
  c->handshake.pending.reset();
  if (!c->peer.own_bridge) read_gate_.update_rate(*c);
  c->reading.last_received = context_.now;
  if (attached.session_present) context_.request_unanswered(*c);
  if (attached.session_present) context_.offer_mapped_commands(*c);
  if (c->access.asks_service && attached.session_present) authorizer_.review(*c);
  timers_.schedule(*c);
  context_.output.resumed.push_back(c->id);
}

void Handshake::on_attach_refused(Connection& c, hop::AttachResult result) {
  if (result == hop::AttachResult::overtaken) {
    return reject(c, ReasonCode::server_busy, "many newer connections have this client id");
  }
  if (result != hop::AttachResult::wrong_identity) {
    return reject(c, ReasonCode::quota_exceeded, not_stored);
  }
  context_.report_denial(c, Denial::Kind::connect, {}, "the session belongs to another user");
  reject(c, ReasonCode::not_authorized);
}

void Handshake::on_connect_timeout(Connection& c) {
  if (c.is_suspended()) {
    return reject(c, ReasonCode::server_unavailable, leader_unreachable);
  }
  if (c.state == Connection::State::attaching) return;  // Its lane will answer.
  if (c.state == Connection::State::judging) return reject(c, ReasonCode::server_busy);
  if (c.peer.refusal == ReasonCode::success) {
    context_.denials.turn_away(limit_of(Denial::Kind::late, context_.settings), c.peer.address,
                               context_.now);
  }
  disconnector_.close(c);
}

void Handshake::reject(Connection& c, ReasonCode reason, BytesView text) {
  if (!is_bridge_lock(c.client_id, c.peer.address)) ++context_.counters.refused_connects;
  disconnector_.reject(c, reason, text);
}

}  // namespace naru::broker
