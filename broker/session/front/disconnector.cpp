#include "broker/session/front/disconnector.hpp"

#include <algorithm>

#include "broker/mqtt/varint.hpp"
#include "broker/session/front/answers.hpp"
#include "broker/session/front/connection_events.hpp"
#include "broker/session/front/reply_path.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

using mqtt::PacketType;
using mqtt::ReasonCode;

namespace {

constexpr Seconds hold_time{60};
constexpr Seconds hold_jitter{15};    // Clients that were held together must not return together.
constexpr Seconds release_jitter{2};  // Once the disk has space.

constexpr BytesView answer_too_large = "a response exceeds the client's Maximum Packet Size";

// Names the size limit that applies to the connection's next packet.
Bytes name_size_limit(const Connection& c, const ShardSettings& settings) {
  static_assert(limits::connect_packet_bytes == 256 * 1024);
  if (!c.is_live() && settings.max_packet_size > limits::connect_packet_bytes) return "256 KB";
  return "max_packet_size " + std::to_string(settings.max_packet_size);
}

Duration random_up_to(Duration limit, Rng& rng) {
  return Duration{static_cast<std::int64_t>(rng.below(static_cast<std::uint64_t>(limit.count())))};
}

// Returns false for the reasons that an operator, a timer, a quota or another connection causes.
bool is_protocol_error(ReasonCode reason) {
  switch (reason) {
    case ReasonCode::session_taken_over:
    case ReasonCode::administrative_action:
    case ReasonCode::not_authorized:
    case ReasonCode::keep_alive_timeout:
    case ReasonCode::quota_exceeded:
    case ReasonCode::message_rate_too_high:
    case ReasonCode::server_busy:
    case ReasonCode::server_shutting_down: return false;
    default: return static_cast<std::uint8_t>(reason) >= 0x80;
  }
}

}  // namespace

void Disconnector::disconnect(Connection& c, ReasonCode reason, BytesView text) {
  if (c.is_closing()) return;
  if (is_protocol_error(reason)) ++context_.counters.protocol_errors;
  context_.tracer.note_end(c, "disconnected", reason, text);
  if (!c.is_accepted()) return close(c);
  if (c.is_v5() && c.is_live()) {
    write_disconnect(c, reason, text);
    ++context_.counters.control_packets_out;
  }
  report_disconnected(c, word_of(reason), context_.settings, context_.output);
  detach(c, true, reason, std::nullopt);
  close(c);
}

void Disconnector::reject(Connection& c, ReasonCode reason, BytesView text) {
  const std::size_t before = c.output.size();
  context_.note_refusal(c, text.empty() ? BytesView{word_of(reason)} : text);
  context_.tracer.note_end(c, "refused", reason, text);
  write_connack_refusal(c, reason, text);
  ++context_.counters.control_packets_out;
  disconnect_if_too_large(c, before);
  close(c);
}

void Disconnector::close(Connection& c) {
  if (c.is_closing()) return;
  c.state = Connection::State::closing;
  release_session_(c);
  timers_.cancel(c.id);
  context_.mark_dirty(c);
  context_.output.closing.push_back(c.id);
}

void Disconnector::detach(Connection& c, bool publish_will, ReasonCode reason,
                          std::optional<std::uint32_t> expiry_s) {
  if (!c.is_accepted()) return;
  ++context_.counters.disconnects;
  context_.traffic.report(c);
  if (context_.connections.is_companion(c)) return;
  hop::Detach detach{c.id, c.client_id, publish_will, static_cast<std::uint8_t>(reason), expiry_s};
  const bool changes_session = (c.handshake.has_will && !publish_will) || expiry_s;
  if (changes_session && context_.settings.cluster.is_replicated) {
    recent_.add({detach, c.epoch}, context_.now);
  }
  context_.to_leader(c.lane).emplace_back(std::move(detach));
}

void Disconnector::on_protocol_error(Connection& c, ReasonCode reason, PacketType in,
                                     BytesView fault) {
  if (c.is_closing()) return;
  context_.report_denial(c, Denial::Kind::protocol, {}, fault_text(reason, in, fault));
  disconnect(c, reason, fault);
}

void Disconnector::on_decode_error(Connection& c, const mqtt::Frame& frame,
                                   mqtt::DecodeError error) {
  on_protocol_error(c, mqtt::reason_of(error), mqtt::type_of(frame), mqtt::text_of(error));
}

void Disconnector::on_bad_frame(Connection& c, mqtt::Framing framing, mqtt::Frame frame,
                                BytesView bytes) {
  const PacketType type = mqtt::type_of(frame);
  const bool is_first = c.state == Connection::State::awaiting_connect;
  if (is_first && type != PacketType::connect) {
    return on_protocol_error(c, ReasonCode::protocol_error, type, not_connect);
  }
  if (framing != mqtt::Framing::too_large) {
    return on_protocol_error(c, ReasonCode::malformed_packet, type,
                             "invalid packet type or length");
  }
  const Bytes fault =
      (is_first ? "CONNECT exceeds " : "packet exceeds ") + name_size_limit(c, context_.settings);
  if (is_first) {
    // Decode the part that has arrived, to learn whether the client would understand a CONNACK.
    ByteReader in{bytes.substr(1)};
    in.varint();
    frame.body = in.rest();
    frame.size = 1 + mqtt::varint_size(frame.body.size()) + frame.body.size();
    mqtt::Connect connect;
    const auto error = mqtt::decode_connect(frame, connect);
    c.version = connect.version;
    c.packet_size_max = connect.maximum_packet_size;
    if (error != mqtt::DecodeError::unsupported_version && c.is_v5()) {
      write_connack_refusal(c, ReasonCode::packet_too_large, fault);
    }
  }
  on_protocol_error(c, ReasonCode::packet_too_large, type, fault);
}

void Disconnector::disconnect_if_too_large(Connection& c, std::size_t size_before) {
  if (c.packet_size_max == 0 || c.output.size() - size_before <= c.packet_size_max) return;
  c.output.resize(size_before);
  context_.report_denial(c, Denial::Kind::protocol, {}, answer_too_large);
  disconnect(c, ReasonCode::packet_too_large, answer_too_large);
}

void Disconnector::on_not_stored(Connection& c) {
  if (c.is_v5()) return disconnect(c, ReasonCode::quota_exceeded, not_stored);
  if (!c.is_live() || c.reading.is_held) return;
  ++context_.counters.held_clients;
  context_.tracer.note(c, "held", not_stored);
  c.reading.is_held = true;
  report_reply_path(context_, c, hop::ReplyPath::Event::held);
  c.reading.unblock(ReadBlock::draining_acks);
  c.inbound.acks.push({});  // Never ready, so no later PUBACK or PUBREC is sent.
  c.reading.held_until =
      context_.now + (has_disk_space_ ? random_up_to(release_jitter, context_.rng)
                                      : hold_time + random_up_to(hold_jitter, context_.rng));
  timers_.schedule(c);
}

void Disconnector::set_disk_space(bool has_space) {
  const bool had_space = std::exchange(has_disk_space_, has_space);
  if (!has_space || had_space) return;
  for (const auto& c : context_.connections) {
    if (!c->reading.is_held) continue;
    c->reading.held_until =
        std::min(c->reading.held_until, context_.now + random_up_to(release_jitter, context_.rng));
    timers_.schedule(*c);
  }
}

void Disconnector::on_disconnect_packet(Connection& c, const mqtt::Frame& frame) {
  mqtt::Disconnect packet;
  const mqtt::DecodeError error = mqtt::decode_disconnect(frame, c.version, packet);
  if (error != mqtt::DecodeError::none) return on_decode_error(c, frame, error);
  std::optional<std::uint32_t> expiry = packet.session_expiry_interval;
  if (expiry.value_or(0) != 0 && c.handshake.requested_expiry_s == 0) {
    return on_protocol_error(c, ReasonCode::protocol_error, PacketType::disconnect,
                             "Session Expiry Interval was 0 in CONNECT and cannot be changed");
  }
  if (expiry) expiry = std::min(*expiry, context_.settings.session_expiry_max_s);
  const bool publish_will = packet.reason != ReasonCode::normal_disconnection;
  context_.tracer.note_end(c, "disconnected", packet.reason, "the client has sent DISCONNECT");
  report_disconnected(c, word_of(packet.reason), context_.settings, context_.output);
  detach(c, publish_will, packet.reason, expiry);
  close(c);
}

void Disconnector::on(const hop::Evict& evict) {
  Connection* const c = context_.connections.find(evict.connection);
  if (c != nullptr) disconnect(*c, static_cast<ReasonCode>(evict.reason), evict.text);
}

void Disconnector::on_socket_closed(ConnectionId id) {
  Connection* const c = context_.connections.find(id);
  if (c == nullptr) return;
  if (!c->is_closing()) {
    context_.tracer.note(*c, "disconnected", "the connection has ended without DISCONNECT");
    report_disconnected(*c, connection_lost, context_.settings, context_.output);
    detach(*c, true, ReasonCode::unspecified_error, std::nullopt);
    release_session_(*c);
  }
  timers_.cancel(id);
  context_.tracer.forget(id);
  context_.connections.erase(id);
}

void Disconnector::shut_down() {
  constexpr ReasonCode reason = ReasonCode::server_shutting_down;
  for (const auto& c : context_.connections) {
    if (c->is_v5() && c->is_live()) write_disconnect(*c, reason, {});
    report_disconnected(*c, word_of(reason), context_.settings, context_.output);
    // No Detach: the lanes store the clients as connected, and give their wills a grace period.
    close(*c);
  }
}

}  // namespace naru::broker
