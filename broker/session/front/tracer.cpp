// broker/session/front/tracer.cpp
#include "broker/session/front/tracer.hpp"

#include <algorithm>
#include <utility>

#include "broker/mqtt/reason_text.hpp"
#include "broker/session/context/trace_fields.hpp"
#include "broker/session/front/denials.hpp"
#include "broker/session/front/packet_description.hpp"

namespace naru::broker {

ClientTraces::Trace* Tracer::start(const TraceSpec& spec) {
  ClientTraces::Trace* const trace = traces_.start(spec);
  if (trace == nullptr) return nullptr;
  for (const auto& c : connections_) {
    const bool is_match = c->client_id == spec.client_id;
    const bool may_get_id =
        c->state == Connection::State::judging || c->state == Connection::State::proving;
    if (c->is_closing() || (!is_match && !may_get_id)) continue;
    follow(*c);
    if (!is_match || !c->is_accepted()) continue;
    trace->unread.add({.type = "connected",
                       .fields = TraceFields{}
                                     .text("protocol", mqtt::name(c->version))
                                     .number("keep_alive_s", c->handshake.keep_alive_s)
                                     .user(c->identity)
                                     .text("why", "the connection is older than the trace")
                                     .finish(),
                       .address = c->peer.address,
                       .at = traces_.wall()});
  }
  return trace;
}

void Tracer::follow(Connection& c) {
  if (c.is_traced) return;
  c.is_traced = true;
  on_sent(c);  // The output can begin in the middle of a packet.
}

void Tracer::follow_handshake(Connection& c, const mqtt::Frame& frame) {
  if (c.state != Connection::State::awaiting_connect) {
    if (c.is_traced) on_packet(c, frame);
    return;
  }
  follow(c);
  // The line waits, because the connection may move to another shard, which sees CONNECT again.
  Followed& followed = followed_[c.id];
  followed.connect = describe_packet(c, frame, TraceLine::Direction::in);
  followed.connect->at = traces_.wall();
  mqtt::Connect connect;
  static_cast<void>(mqtt::decode_connect(frame, connect));  // A fault can follow the client id.
  followed.asked_id = connect.client_id;
}

void Tracer::on_packet(Connection& c, const mqtt::Frame& frame) {
  const bool is_repeat = std::exchange(followed_[c.id].is_repeat, false);
  const Followed* const followed = catch_up(c);
  if (followed == nullptr) return on_sending(c);
  if (!is_repeat) add(c, *followed, describe_packet(c, frame, TraceLine::Direction::in));
}

void Tracer::on_sending(Connection& c) {
  if (catch_up(c) != nullptr || !c.is_accepted()) return;
  c.is_traced = false;
  forget(c.id);
}

Tracer::Followed* Tracer::catch_up(const Connection& c) {
  if (!c.is_traced) return nullptr;
  Followed& followed = followed_[c.id];
  if (!traces_.records(c.client_id) && !traces_.records(followed.asked_id)) return nullptr;
  if (auto connect = std::exchange(followed.connect, {})) add(c, followed, std::move(*connect));
  BytesView rest = BytesView{c.output}.substr(std::min(followed.described, c.output.size()));
  for (mqtt::Frame frame; mqtt::next_frame(rest, 0, frame) == mqtt::Framing::complete;) {
    add(c, followed, describe_packet(c, frame, TraceLine::Direction::out));
    rest.remove_prefix(frame.size);
  }
  followed.described = c.output.size();
  return &followed;
}

void Tracer::add(const Connection& c, const Followed& followed, TraceLine line) {
  line.address = c.peer.address;
  traces_.add(c.client_id, line);
  if (followed.asked_id != c.client_id) traces_.add(followed.asked_id, line);
}

void Tracer::add_note(const Connection& c, TraceLine line) {
  if (const Followed* const followed = catch_up(c)) add(c, *followed, std::move(line));
}

void Tracer::note_denial(const Connection& c, Denial::Kind kind, BytesView topic, BytesView why) {
  if (!c.is_traced) return;
  TraceFields fields;
  fields.text("what", name_of(kind)).text("topic", topic).text("why", why);
  add_note(c, {.type = "denied", .fields = fields.finish()});
}

void Tracer::note_drop(const Connection& c, DropCause cause, BytesView topic) {
  if (c.is_traced) add_note(c, describe_drop(cause, topic));
}

void Tracer::note_end(const Connection& c, BytesView type, mqtt::ReasonCode reason, BytesView why) {
  if (!c.is_traced) return;
  TraceFields fields;
  fields.text("reason", describe_reason(reason, mqtt::PacketType::disconnect))
      .text("why", why.empty() ? mqtt::text_of(reason) : why);
  add_note(c, {.type = Bytes{type}, .fields = fields.finish()});
}

void Tracer::note(const Connection& c, BytesView type, BytesView why) {
  if (!c.is_traced) return;
  add_note(c, {.type = Bytes{type}, .fields = TraceFields{}.text("why", why).finish()});
}

}  // namespace naru::broker
