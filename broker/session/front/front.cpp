#include "broker/session/front/front.hpp"

#include <algorithm>
#include <utility>

#include "broker/mqtt/encoder.hpp"
#include "broker/session/front/leader_change.hpp"
#include "broker/session/front/name_sharing.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

using mqtt::PacketType;
using mqtt::ReasonCode;

Front::Front(const ShardSettings& settings, ShardRoutes& routes, const Gate& gate,
             Publisher& publisher, ShardOutput& output, ShardCounters& counters,
             RetainedAsker& retained, Rng rng)
    : context_(settings, output, counters, rng),
      budget_(publisher.budget()),
      timers_(context_),
      disconnector_(context_, timers_,
                    [this](Connection& c) {
                      subscriptions_.release(c);
                      outbound_.release(c);
                      gateways_.release(c);
                      HandedCommands::release(c);
                      command_requests_.release(c);
                      NameSharing{context_, disconnector_}.release(c);
                    }),
      read_gate_(context_, disconnector_, routes, budget_),
      authorizer_(context_, gate),
      handshake_(context_, timers_, disconnector_, read_gate_, authorizer_, gate, publisher),
      subscriptions_(context_, disconnector_, authorizer_, routes, retained, budget_),
      outbound_(context_, authorizer_, retained, budget_),
      command_requests_(context_, disconnector_, read_gate_, authorizer_, publisher),
      inbound_(context_, disconnector_, read_gate_, authorizer_, outbound_, gateways_,
               handed_commands_, command_requests_, publisher),
      missed_subscribers_(context_, routes, disconnector_) {}

// ---- sockets -----------------------------------------------------------------------------------

void Front::opened(ConnectionId id, Peer peer) {
  auto c = std::make_unique<Connection>();
  c->id = id;
  c->peer = std::move(peer);
  c->reading.last_received = context_.now;
  timers_.start_connect_timeout(*c);
  context_.connections.add(std::move(c));
}

void Front::introduce(ConnectionId id, Peer peer) {
  if (Connection* const c = context_.connections.find(id)) c->peer = std::move(peer);
}

std::size_t Front::receive(ConnectionId id, BytesView bytes) {
  Connection* const c = context_.connections.find(id);
  if (c == nullptr) return bytes.size();
  ReadState& reading = c->reading;
  reading.last_received = context_.now;
  context_.counters.bytes_in += bytes.size();
  TurnBudget::Read read{budget_};
  std::size_t taken = 0;
  while (taken < bytes.size() && !c->is_closing()) {
    const BytesView input = bytes.substr(taken);
    if (!read_gate_.may_read(*c, input)) {
      read_gate_.pause(*c, taken != 0 && read.has_counted());
      break;
    }
    mqtt::Frame frame;
    if (!next_frame(*c, input, frame)) break;
    if (read_gate_.classify(*c, frame)) continue;
    if (read_gate_.exceeds_rate(*c, frame)) break;
    const bool was_heavy = reading.is_heavy;
    std::size_t consumed = frame.size;
    if (!c->is_live()) {
      context_.tracer.on_handshake_packet(*c, frame);
      if (!handshake_.on_packet(*c, frame)) {
        context_.tracer.forget(id);
        return taken;  // The rest is for another shard.
      }
    } else if (dispatch(*c, frame)) {
      read_gate_.charge_rate(*c, frame);
    } else {
      if (c->is_traced) context_.tracer.on_deferred(*c);
      consumed = 0;
    }
    taken += consumed;
    context_.counters.packets_in += consumed != 0;
    if (reading.next_is_ack && budget_.has_room_for_ack()) {
      budget_.spend_on_ack();
    } else if (read.count_packet(consumed, was_heavy)) {
      reading.is_heavy = true;
    }
  }
  if (read.has_counted() && !reading.paused) reading.is_heavy = read.took_share();
  context_.counters.bytes_in -= bytes.size() - taken;
  return c->is_closing() ? bytes.size() : taken;
}

bool Front::next_frame(Connection& c, BytesView input, mqtt::Frame& frame) {
  const std::uint32_t configured = context_.settings.max_packet_size;
  const std::uint32_t size_max =
      c.is_live() ? configured : std::min(configured, limits::connect_packet_bytes);
  const mqtt::Framing framing = mqtt::next_frame(input, size_max, frame);
  if (framing == mqtt::Framing::complete) return true;
  // A first packet of another type than CONNECT is rejected without waiting for its end.
  const bool is_hopeless =
      c.state == Connection::State::awaiting_connect && mqtt::type_of(frame) != PacketType::connect;
  if (framing != mqtt::Framing::incomplete || is_hopeless) {
    disconnector_.on_bad_frame(c, framing, frame, input);
  }
  return false;
}

bool Front::dispatch(Connection& c, const mqtt::Frame& frame) {
  if (c.is_traced) [[unlikely]]
    context_.tracer.on_packet(c, frame);
  c.reading.waits_on = 0;
  const PacketType type = mqtt::type_of(frame);
  mqtt::DecodeError error = mqtt::DecodeError::none;
  switch (type) {
    case PacketType::publish: return inbound_.on_publish(c, frame);
    case PacketType::puback:
    case PacketType::pubrec:
    case PacketType::pubrel:
    case PacketType::pubcomp: {
      mqtt::Ack ack;
      error = mqtt::decode_ack(frame, c.version, ack);
      if (error != mqtt::DecodeError::none) break;
      if (type == PacketType::pubrel) return inbound_.on_pubrel(c, ack.packet_id);
      if (c.gateway && type == PacketType::puback) HandedCommands::on_puback(c, ack);
      outbound_.on_ack(c, type, ack);
      break;
    }
    case PacketType::subscribe:
      return !NameSharing{context_, disconnector_}.take_over(c) &&
             subscriptions_.on_subscribe(c, frame);
    case PacketType::unsubscribe: subscriptions_.on_unsubscribe(c, frame); break;
    case PacketType::pingreq:
      error = mqtt::decode_pingreq(frame, c.version);
      if (error != mqtt::DecodeError::none) break;
      mqtt::encode(mqtt::Pingresp{}, c.version, c.output);
      context_.send_control_packet(c);
      break;
    case PacketType::disconnect: disconnector_.on_disconnect_packet(c, frame); break;
    case PacketType::auth: handshake_.on_auth(c, frame); break;
    // A second CONNECT, or a packet that only a server sends.
    default: error = mqtt::DecodeError::protocol_error;
  }
  if (error != mqtt::DecodeError::none) disconnector_.on_decode_error(c, frame, error);
  return true;
}

Bytes* Front::output(ConnectionId id) {
  Connection* const c = context_.connections.find(id);
  return c == nullptr ? nullptr : &c->output;
}

void Front::sending(ConnectionId id) {
  Connection* const c = context_.connections.find(id);
  if (c == nullptr) return;
  c->dirty = false;
  if (c->is_traced) [[unlikely]]
    context_.tracer.on_sending(*c);
}

void Front::sent(ConnectionId id) {
  const Connection* const c = context_.connections.find(id);
  if (c != nullptr && c->is_traced) context_.tracer.on_sent(*c);
}

void Front::drained(ConnectionId id) {
  Connection* const c = context_.connections.find(id);
  if (c == nullptr) return;
  if (c->is_traced) [[unlikely]]
    context_.tracer.on_sent(*c);
  if (!c->outbound.connack_sent && c->is_live()) {
    // Many clients get only acknowledgements from now on, which fit without an allocation.
    c->outbound.connack_sent = true;
    c->output.shrink_to_fit();
  }
  outbound_.send_queued(*c);
  read_gate_.on_output_drained(*c);
}

void Front::refuse_unfinished(ConnectionId id) {
  Connection* const c = context_.connections.find(id);
  if (c == nullptr || c->peer.own_bridge) return;
  disconnector_.disconnect(*c, ReasonCode::quota_exceeded,
                           "the broker is low on memory, and this packet is large");
}

// ---- the event loop ----------------------------------------------------------------------------

void Front::on_time(Instant now, StoreMillis store_now, WallMillis wall) {
  context_.now = now;
  context_.store_now = store_now;
  context_.wall = wall;
  context_.output.traces.on_time(now, wall);
  context_.denials.on_time(now);
  outbound_.on_time();
  read_gate_.on_time();
  device_access().on_time();
  handshake_.on_time();
  context_.traffic.report_due(now);
  while (const auto id = timers_.take_due()) {
    if (Connection* const c = context_.connections.find(*id)) on_deadline(*c);
  }
}

void Front::on_deadline(Connection& c) {
  if (!c.is_live()) return handshake_.on_connect_timeout(c);
  // A client that is not being read is not silent.
  if (c.reading.paused) c.reading.last_received = context_.now;
  if (c.access.expires_at() != 0 && context_.wall >= c.access.expires_at()) {
    context_.report_denial(c, Denial::Kind::connect, {}, "JWT has expired");
    disconnector_.disconnect(c, ReasonCode::not_authorized, "the token has expired");
  } else if (c.reading.held_until <= context_.now && c.is_suspended()) {
    disconnector_.disconnect(c, ReasonCode::server_busy, leader_unreachable);
  } else if (c.reading.held_until <= context_.now) {
    disconnector_.disconnect(c, ReasonCode::quota_exceeded);
  } else if (keep_alive_deadline(c) <= context_.now) {
    context_.report_denial(c, Denial::Kind::silent, {},
                           why_of(Denial::Kind::silent, context_.settings));
    disconnector_.disconnect(c, ReasonCode::keep_alive_timeout);
  } else {
    if (c.access.review_due) authorizer_.review(c);
    timers_.schedule(c);
  }
}

Instant Front::next_deadline() const {
  return std::min({timers_.next(), read_gate_.next_deadline(), context_.denials.next(),
                   context_.traffic.next_deadline()});
}

bool Front::resume_paused(Pressure pressure) {
  context_.pressure = pressure;
  return read_gate_.resume_paused();
}

// ---- the node ----------------------------------------------------------------------------------

void Front::on_right(ConnectionId id, const RightAnswer& answer) {
  Connection* const c = context_.connections.find(id);
  if (c == nullptr || c->access.open_questions == 0) return;
  if (authorizer_.on_answer(*c, answer)) {
    subscriptions_.revoke(*c, answer.topic);
    gateways_.revoke(*c, answer.topic);
  }
  if (c->access.open_questions != 0) return;
  if (c->state == Connection::State::judging) return handshake_.on_will_answered(*c);
  read_gate_.resume(*c);
}

void Front::reload(const std::set<Bytes, std::less<>>* users) {
  for (const auto& c : context_.connections) {
    if (!c->is_accepted() || c->peer.own_bridge) continue;
    if (users != nullptr && !users->contains(BytesView{c->identity})) continue;
    const BytesView why_rejected = authorizer_.reload(*c);
    gateways_.reload(*c);
    read_gate_.update_rate(*c);
    if (c->access.review_due) timers_.schedule(*c);
    if (!why_rejected.empty()) withdraw(c->id, why_rejected);
  }
}

void Front::withdraw(ConnectionId id, BytesView why) {
  Connection* const c = context_.connections.find(id);
  if (c == nullptr || c->is_closing()) return;
  if (c->is_accepted()) {
    context_.report_revocation(*c, why);
  } else {
    context_.report_denial(*c, Denial::Kind::connect, {}, why);
  }
  disconnector_.disconnect(*c, ReasonCode::administrative_action);
}

void Front::leaders_changed(const ClusterView& before) {
  LeaderChange{before, context_, disconnector_, handshake_, subscriptions_, resumption_, gateways_}
      .apply();
}

}  // namespace naru::broker
