#include "broker/session/front/read_gate.hpp"

#include <limits>
#include <utility>

#include "storage/base/limits.hpp"

namespace naru::broker {

using mqtt::PacketType;

namespace {

// Bounds the pending acknowledgements of an MQTT 3 client, which has no Receive Maximum.
constexpr std::size_t pending_acks_max = 4'096;

// Returns true if the input begins with a short acknowledgement that the send window awaits, or
// with an incomplete packet that may become one.
bool begins_with_ack(BytesView input, const OutboundState& outbound) {
  const auto byte = [&](std::size_t at) { return static_cast<std::uint8_t>(input[at]); };
  const auto type = static_cast<PacketType>(byte(0) >> 4);
  if (type == PacketType::publish) return false;
  if (input.size() < 4) return type >= PacketType::puback && type <= PacketType::pubcomp;
  const auto id = static_cast<mqtt::PacketId>(byte(2) << 8 | byte(3));
  // The window awaits the PUBREC of a group's message until the group answers, so a client could
  // repeat it without bound.
  if (type == PacketType::pubrec && outbound.lent.contains(id)) return false;
  return byte(1) <= 4 && outbound.window.awaits(type, id);
}

// Returns true if the packet would be acknowledged before the other nodes' subscriptions are
// known, or if this process has stalled and the client may have published newer messages elsewhere.
// A SUBSCRIBE waits until the other nodes can learn of it.
bool must_wait_for_cluster(const ClusterView& cluster, const mqtt::Frame& frame) {
  if (cluster.can_publish()) return false;
  const PacketType type = mqtt::type_of(frame);
  if (type == PacketType::subscribe) return cluster.is_starting;
  const bool is_acknowledged = (frame.first_byte & 6) != 0;
  return type == PacketType::pubrel ||
         (type == PacketType::publish && (is_acknowledged || cluster.is_late));
}

bool changes_filters(const mqtt::Frame& frame) {
  const PacketType type = mqtt::type_of(frame);
  return type == PacketType::subscribe || type == PacketType::unsubscribe;
}

// The lane of a persistent session or of a group handles one packet of filters per commit.
bool has_filter_backlog(const Connection& c) {
  const SubscriptionState& state = c.subscriptions;
  const std::size_t pending = std::size_t{state.pending_subscribes} + state.pending_unsubscribes;
  if (state.removed) return pending != 0;  // That set grows until no SUBSCRIBE is pending.
  if (!c.is_persistent() && state.joins.empty()) return false;
  return pending >= (c.reading.next_has_filters ? 1 : limits::open_filter_packets);
}

// A client that subscribes and then publishes without waiting must receive its own message.
bool must_wait_for_suback(const Connection& c, const mqtt::Frame& frame) {
  const std::uint16_t pending = c.subscriptions.pending_subscribes;
  if (pending != 0 && mqtt::type_of(frame) == PacketType::publish) return true;
  if (pending == std::numeric_limits<std::uint16_t>::max()) return true;
  return changes_filters(frame) && has_filter_backlog(c);
}

// Marks the connection as heavy before a long packet is processed. Returns true on a change.
bool note_long_packet(ReadState& state, const mqtt::Frame& frame) {
  if (frame.size <= limits::light_filter_packet_bytes) return false;
  if (changes_filters(frame) && !state.next_has_filters) {
    state.next_has_filters = true;
  } else if (state.is_heavy || frame.size <= limits::light_packet_bytes) {
    return false;
  }
  state.is_heavy = true;
  return true;
}

}  // namespace

bool ReadGate::is_open(const Connection& c) const {
  const ReadState& state = c.reading;
  if (!c.takes_input() || state.blocks != 0) return false;
  if (c.output.size() > context_.settings.max_output) return false;  // The client does not read.
  const bool is_free_ack = state.next_is_ack && budget_.has_room_for_ack();
  if (!budget_.has_room(state.is_heavy) && !is_free_ack) return false;
  if (state.next_has_filters && c.is_persistent() && routes_.has_many_uncommitted()) return false;
  return c.inbound.acks.size() < pending_acks_max && (state.waits_on & context_.pressure) == 0;
}

// Runs for each packet, so its helpers are inlined.
[[gnu::flatten]] bool ReadGate::may_read(Connection& c, BytesView input) {
  c.reading.next_is_ack = begins_with_ack(input, c.outbound);
  return is_open(c);
}

void ReadGate::pause(Connection& c, bool had_share) {
  if (!c.takes_input() || std::exchange(c.reading.paused, true)) return;
  (had_share ? served_ : paused_).push_back(c.id);
}

bool ReadGate::classify(Connection& c, const mqtt::Frame& frame) {
  if (must_wait_for_cluster(context_.settings.cluster, frame) || must_wait_for_suback(c, frame)) {
    c.reading.block(ReadBlock::packet_order);
    return true;
  }
  return note_long_packet(c.reading, frame);
}

bool ReadGate::enforce_rate(Connection& c, const mqtt::Frame& frame) {
  const ShardSettings& settings = context_.settings;
  if (!c.is_live() || c.peer.own_bridge) return false;
  update_rate(c);
  if (!c.reading.rate) return false;
  const Instant ready = throttle_.ready_at(*c.reading.rate, frame, context_.now);
  if (ready <= context_.now) return false;
  if (settings.limits.ends_fast_clients && !settings.low_memory) {
    constexpr auto kind = Denial::Kind::client_rate;
    const bool exceeds_bytes = settings.limits.byte_rate != 0 && !c.reading.rate->bytes.has_any();
    const Bytes why = exceeds_bytes
                          ? why_of({kind, "max_client_byte_rate", settings.limits.byte_rate})
                          : why_of({kind, "max_client_publish_rate", settings.limits.publish_rate});
    context_.report_denial(c, kind, {}, why);
    disconnector_.disconnect(c, reason_of(kind), why);
  } else {
    throttle_.wait(c.id, *c.reading.rate, ready, context_.now);
    c.reading.paused = true;
  }
  return true;
}

bool ReadGate::defers_publish(Connection& c, BytesView topic, mqtt::Qos qos, bool is_stored) {
  // Otherwise light connections would wait for one costly publish from each of many clients.
  if (budget_.is_crowded() && !c.reading.is_heavy) {
    c.reading.is_heavy = routes_.is_heavy(topic, budget_);
    if (c.reading.is_heavy) return true;
  }
  if (context_.pressure == 0) return false;
  const ShardSettings& settings = context_.settings;
  const Pressure added =
      is_stored ? on_disk | on_mail
                : routes_.would_add(topic, qos != mqtt::Qos::at_most_once, settings, budget_);
  c.reading.waits_on = context_.pressure & added;
  return c.reading.waits_on != 0;
}

void ReadGate::resume(Connection& c) {
  if (!std::exchange(c.reading.paused, false)) return;
  c.reading.last_received = context_.now;
  context_.output.resumed.push_back(c.id);
}

void ReadGate::on_output_drained(Connection& c) {
  const bool waits_for_rate = c.reading.rate && c.reading.rate->waiting;
  if (!c.reading.paused || !is_open(c) || waits_for_rate) return;
  c.reading.paused = false;
  context_.output.resumed.push_back(c.id);
}

bool ReadGate::resume_paused() {
  paused_.insert(paused_.end(), served_.begin(), served_.end());  // Round robin.
  served_.clear();
  if (paused_.empty()) return true;
  for (const ConnectionId id : std::exchange(paused_, {})) {
    Connection* const c = context_.connections.find(id);
    if (c == nullptr || !c->reading.paused) continue;
    if (is_open(*c)) {
      resume(*c);
    } else {
      paused_.push_back(id);
    }
  }
  return paused_.empty();
}

void ReadGate::on_time() {
  while (const auto id = throttle_.take_one_due(context_.now)) {
    Connection* const c = context_.connections.find(*id);
    if (c == nullptr || !c->reading.paused) continue;
    if (c->reading.rate) c->reading.rate->waiting = false;
    paused_.push_back(*id);
  }
}

}  // namespace naru::broker
