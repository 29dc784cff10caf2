#include "broker/session/front/outbound.hpp"

#include <algorithm>

#include "broker/mqtt/bridge_receipt.hpp"
#include "broker/mqtt/encoder.hpp"
#include "broker/mqtt/gateway_protocol.hpp"
#include "broker/mqtt/routing/origin_node.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/session/context/command_route.hpp"
#include "broker/session/context/group_identity.hpp"
#include "broker/session/front/answers.hpp"
#include "broker/session/front/resumption.hpp"
#include "broker/session/hop/subscription_options.hpp"
#include "broker/session/topics/sender_topics.hpp"

namespace naru::broker {

using mqtt::PacketType;
using mqtt::Qos;
using mqtt::ReasonCode;
using storage::MessageRef;
using storage::MessageView;

namespace {

constexpr std::uint64_t low_memory_queue_bytes = 1u << 20;
constexpr std::size_t acked_commands_kept = 256;

// Chooses a topic alias and returns the topic to write, which is empty if the client knows the
// alias. A new alias is left out if it would make the packet too large for the client.
BytesView apply_alias(Connection& c, const MessageView& view, BytesView topic,
                      mqtt::PublishHead& head) {
  const TopicAliases::Choice choice = c.aliases.choose(topic);
  head.topic_alias = choice.alias;
  if (choice.known) return {};
  if (c.packet_size_max != 0 && mqtt::publish_size(c.version, head, topic, view.properties,
                                                   view.payload) > c.packet_size_max) {
    head.topic_alias = 0;
    return topic;
  }
  c.aliases.sent(topic, choice);
  return topic;
}

[[gnu::noinline]] void write_to_bridge(const ShardSettings& settings, Connection& c,
                                       const mqtt::PublishHead& head, BytesView topic,
                                       const MessageView& view, std::uint8_t options) {
  const bool is_own = is_from_node(view.origin, settings.node);
  const bool is_of_earlier_run = is_own && view.origin.incarnation != settings.incarnation;
  // In a cluster, the passage of every message from another node is unknown.
  const bool is_direct =
      view.passage == storage::Passage::live || (view.passage == storage::Passage::unknown &&
                                                 settings.cluster.member != 0 && !view.is_will());
  mqtt::BridgeReceipt receipt{view.stamp.received_at, is_of_earlier_run, !is_direct,
                              (options & copy_flag) != 0, view.sender};
  if (is_own && settings.can_be_gateway()) {
    receipt.incarnation = view.origin.incarnation;
    receipt.store_time = view.origin.number / origins_per_ms;
  }
  Bytes properties{view.properties};
  receipt.append_to(properties);
  mqtt::encode_publish(c.output, c.version, head, topic, properties, view.payload);
}

bool is_declined(const Connection& c, const mqtt::Ack& ack) {
  return ack.reason == mqtt::not_handed_over && c.handshake.is_bridge;
}

// Counts the bytes as a session's queue does.
[[gnu::always_inline]] inline mqtt::PacketId offer(OutboundState& state, unsigned qos,
                                                   const MessageView& view) {
  return state.window.offer(static_cast<Qos>(qos), view.topic.size() + view.payload.size());
}

// Returns 0 if the window is full. Runs for each delivery, so its helpers are inlined.
[[gnu::flatten, gnu::noinline]] mqtt::PacketId try_offer(OutboundState& state, unsigned qos,
                                                         const MessageView& view) {
  return state.window.has_room() ? offer(state, qos, view) : mqtt::PacketId{0};
}

}  // namespace

void Outbound::write(Connection& c, const MessageView& view, mqtt::PacketId id,
                     std::uint8_t options, bool dup, const SubscriptionIds& ids) {
  ++context_.counters.deliveries_out;
  const std::size_t before = c.output.size();
  mqtt::PublishHead head = head_of(view, context_.store_now, id, options, dup, ids);
  BytesView topic = client_topic(c.peer, view.topic);
  if (c.aliases.may_send()) topic = apply_alias(c, view, topic, head);
  if (c.peer.own_bridge) {
    write_to_bridge(context_.settings, c, head, topic, view, options);
  } else {
    mqtt::encode_publish(c.output, c.version, head, topic, view.properties, view.payload);
  }
  context_.counters.bytes_out += c.output.size() - before;
  context_.counters.payload_bytes_out += view.payload.size();
  context_.mark_dirty(c);
}

// ---- clean sessions ----------------------------------------------------------------------------

void Outbound::deliver(ConnectionId connection, const MessageView& view, MessageRef& kept,
                       std::uint8_t options, const SubscriptionIds& ids) {
  Connection* const c = context_.find_live(connection);
  if (c == nullptr) return;
  if ((options & member_flag) != 0 && !shares(c->subscriptions.filters, view.topic)) return;
  const bool is_allowed = may_receive(*c, view.topic);
  if (!is_allowed || !fits(*c, view, context_.store_now, options, ids)) {
    if (decline(view) || !is_allowed) return;
    ++context_.counters.dropped_too_large;
    return context_.tracer.note_drop(*c, DropCause::too_large, view.topic);
  }
  const unsigned qos = options & 3u;
  if (qos == 0) {
    if (!is_output_full(*c)) return write(*c, view, 0, options, false, ids);
    ++context_.counters.dropped_slow;
    return context_.tracer.note_drop(*c, DropCause::slow, view.topic);
  }
  budget_.expect_acks(qos);  // One for QoS 1, two for QoS 2.
  OutboundState& state = c->outbound;
  if (state.waiting.empty() && !is_output_full(*c)) {
    if (const mqtt::PacketId id = try_offer(state, qos, view))
      return write(*c, view, id, options, false, ids);
  }
  if (!kept) kept = storage::Message::make(view);
  enqueue(*c, kept, options, ids);
}

void Outbound::enqueue(Connection& c, const MessageRef& message, std::uint8_t options,
                       const SubscriptionIds& ids) {
  const ShardSettings& settings = context_.settings;
  WaitingMessages& queue = c.outbound.waiting;
  const std::uint64_t limit = settings.low_memory
                                  ? std::min(settings.max_waiting, low_memory_queue_bytes)
                                  : settings.max_waiting;
  while (queue.bytes() + message->encoded().size() > limit) {
    ++context_.counters.dropped_queue_full;
    if (!settings.drop_oldest || queue.empty())
      return context_.tracer.note_drop(c, DropCause::queue_full, message->view().topic);
    const WaitingMessage oldest = queue.pop();
    context_.tracer.note_drop(c, DropCause::queue_full, oldest.message->view().topic);
    answer_group(c.id, oldest.lent, AnswerKind::returned);
  }
  queue.push({message, options, ids, {}});
}

void Outbound::send_queued(Connection& c) {
  OutboundState& state = c.outbound;
  if (state.unsent_qos0 && c.is_live() && !c.is_suspended()) {
    for (const mqtt::PacketId id : *state.unsent_qos0)
      ack_to_lane(c, id, hop::AckKind::pubrec_refused);
    state.unsent_qos0.reset();
  }
  while (!state.waiting.empty() && state.window.has_room() && !is_output_full(c)) {
    const WaitingMessage next = state.waiting.pop();
    if (next.message->expired(context_.store_now)) {
      ++context_.counters.dropped_expired;
      context_.tracer.note_drop(c, DropCause::expired, next.message->view().topic);
      answer_group(c.id, next.lent, AnswerKind::done);
      continue;
    }
    if (!may_receive(c, next.message->view().topic)) {  // A reload may have changed the ACL.
      answer_group(c.id, next.lent, AnswerKind::unfit);
      continue;
    }
    const mqtt::PacketId id = offer(state, next.options & 3u, next.message->view());
    if (next.lent.number != 0) state.lent[id] = {next.lent};
    write(c, next.message->view(), id, next.options, false, next.subscription_ids);
  }
  retained_.go_on(c);
}

void Outbound::on(hop::RetainedFound& found) {
  Connection* const c = context_.find_live(found.connection);
  if (c == nullptr) return;
  retained_.watch().clean({context_.settings.place(), c->id}, found, [&](BytesView topic) {
    return std::ranges::any_of(c->subscriptions.filters, [&](const FilterView& row) {
      return mqtt::filter_matches(row.filter, topic);
    });
  });
  SubscriptionIds ids;
  for (std::size_t i = 0; i < found.messages.size(); ++i) {
    MessageRef message = found.messages[i].message;
    const MessageView& view = message->view();
    if (is_echo(found.options[i], view, c->client_id)) continue;
    // The broker retains no state of a command, so this is a client's, from before the first grant.
    if (context_.settings.fleet.command_grants && user_of_state_topic(view.topic)) continue;
    const std::uint8_t qos = context_.settings.delivery_qos(view.qos, found.options[i] & qos_bits);
    ids.clear();
    if (found.subscription_ids[i] != 0) ids.push_back(found.subscription_ids[i]);
    deliver(c->id, view, message, static_cast<std::uint8_t>(qos | retain_flag | copy_flag), ids);
  }
  on(found.rest);
}

void Outbound::on(hop::RetainedRest& rest) {
  const Connection* const c = context_.find_live(rest.query.connection);
  if (c == nullptr) return retained_.go_on_without(std::move(rest));
  retained_.keep(std::move(rest));
  retained_.go_on(*c);
}

// A command is sent only if the device has subscribed to its topic with QoS 1 or 2.
void Outbound::on(hop::CommandDeliver& deliver) {
  Connection* const c = context_.find_live(deliver.connection);
  if (c == nullptr || c->is_persistent()) return;
  if (deliver.message.message->expired(context_.store_now)) return;
  if (std::ranges::find(acked_commands_, std::pair{c->id, deliver.id}) != acked_commands_.end()) {
    context_.to_leader(c->lane).emplace_back(
        hop::CommandAcked{c->client_id, std::move(deliver.id), false});
    return;
  }
  OutboundState& state = c->outbound;
  const bool is_in_flight = std::ranges::any_of(
      state.commands, [&](const auto& each) { return each.second == deliver.id; });
  if (is_in_flight) return;
  const MessageRef message = command_for(context_.settings, c->subscriptions.filters, c->client_id,
                                         deliver.id, deliver.message.message);
  if (!message) return;
  const MessageView& view = message->view();
  if (!fits(*c, view, context_.store_now, 1, {}) || !may_receive(*c, view.topic)) return;
  // Such a bridge declines each command at first, and a full window would have them offered
  // forever.
  if (c->is_gateway_bridge() && !state.window.has_room()) return write_unqueued(*c, view, 0);
  if (!state.window.has_room()) {
    state.has_deferred_commands = true;
    return;
  }
  const mqtt::PacketId id = offer(state, 1, view);
  state.commands[id] = deliver.id;
  write(*c, view, id, 1, false, {});
  context_.to_leader(c->lane).emplace_back(hop::CommandAcked{c->client_id, deliver.id, true});
}

void Outbound::on_time() {
  if (acked_commands_.size() <= 2 * acked_commands_kept) return;
  acked_commands_.erase(acked_commands_.begin(), acked_commands_.end() - acked_commands_kept);
}

// ---- persistent sessions -----------------------------------------------------------------------

void Outbound::on(hop::QueueDeliver& deliver) {
  Connection* const c = context_.find_live(deliver.connection);
  const MessageView& view = deliver.message.message->view();
  const bool is_current = c != nullptr && c->epoch == deliver.epoch;
  const bool is_queued = deliver.packet_id != 0;  // Otherwise QoS 0.
  if (!is_queued && (deliver.options & lent_flag) != 0) {
    hop::GroupLend lend{is_current ? deliver.connection : 0, place_of(view.origin), deliver.options,
                        std::move(deliver.message), std::move(deliver.subscription_ids)};
    return on(lend);
  }
  if (!is_current) return;
  const bool is_numbered = deliver.packet_id == hop::QueueDeliver::numbered;
  if (is_numbered) {
    if (!Resumption::takes_deliveries(*c, deliver.leader, context_.settings)) return;
    deliver.packet_id = SessionQueue::packet_id_of(deliver.number);
  }
  // The message expired between two nodes. A queued one is sent all the same: if the hop that
  // reports the drop were lost, it would be sent again after later ones. A command is never late.
  if (deliver.message.message->expired(context_.store_now) &&
      (!is_queued || is_command(context_.settings.reserved_prefix(),
                                context_.settings.fleet.aws_iot, view.topic))) {
    ++context_.counters.dropped_expired;
    context_.tracer.note_drop(*c, DropCause::expired, view.topic);
    if (is_queued) ack_to_lane(*c, deliver.packet_id, hop::AckKind::unfit);
    return;
  }
  if (!is_visible(c->peer, view.topic)) {
    context_.report_denial(*c, Denial::Kind::deliver, view.topic,
                           "the session's subscription is outside this listener's mount_point");
  }
  const bool is_allowed = may_receive(*c, view.topic);
  if (!is_allowed ||
      !fits(*c, view, context_.store_now, deliver.options, deliver.subscription_ids)) {
    if (decline(view)) return;
    if (is_allowed) context_.tracer.note_drop(*c, DropCause::too_large, view.topic);
    // The client may already have a retransmitted QoS 2 message, so no other member may get it.
    const bool may_have_it = is_queued && deliver.dup && (deliver.options & 3) == 2;
    if (is_allowed && (!is_queued || may_have_it)) ++context_.counters.dropped_too_large;
    const auto kind = may_have_it  ? hop::AckKind::pubrec_refused
                      : is_allowed ? hop::AckKind::too_large
                                   : hop::AckKind::unfit;
    if (is_queued) ack_to_lane(*c, deliver.packet_id, kind);
    return;
  }
  if (!is_queued && is_output_full(*c)) {
    ++context_.counters.dropped_slow;
    return context_.tracer.note_drop(*c, DropCause::slow, view.topic);
  }
  if (is_numbered) {
    c->outbound.written_deliveries().add(deliver.number, WrittenDeliveries::Stage::published);
  }
  if (is_queued && (deliver.options & qos_bits) == 0) return write_queued_qos0(*c, deliver);
  write(*c, view, deliver.packet_id, deliver.options, deliver.dup, deliver.subscription_ids);
}

// No client acknowledges it, so the front does once the output has drained. That keeps a long
// queue from filling the output faster than the client reads.
void Outbound::write_queued_qos0(Connection& c, const hop::QueueDeliver& deliver) {
  OutboundState& state = c.outbound;
  write(c, deliver.message.message->view(), 0, deliver.options, false, deliver.subscription_ids);
  if (state.written) state.written->finish(deliver.packet_id);
  if (!state.unsent_qos0) state.unsent_qos0 = std::make_unique<std::vector<mqtt::PacketId>>();
  state.unsent_qos0->push_back(deliver.packet_id);
}

void Outbound::on(const hop::QueueRelease& release) {
  Connection* const c = context_.find_live(release.connection);
  if (c == nullptr || c->is_suspended()) return;
  if (c->outbound.written) {
    c->outbound.written->advance(release.packet_id, WrittenDeliveries::Stage::released);
  }
  mqtt::encode_ack(c->output, c->version, PacketType::pubrel, release.packet_id,
                   ReasonCode::success);
  context_.send_control_packet(*c);
}

void Outbound::ack_to_lane(const Connection& c, mqtt::PacketId id, hop::AckKind kind) {
  context_.to_leader(c.lane).emplace_back(hop::QueueAck{c.lane, c.session, c.epoch, id, kind});
}

// ---- shared subscriptions ----------------------------------------------------------------------

void Outbound::on(hop::GroupLend& lend) {
  Connection* const c = context_.connections.find(lend.connection);
  // The member is the session if that is persistent, and the connection otherwise.
  const bool is_persistent = c != nullptr && c->is_persistent();
  const ConnectionId by = is_persistent ? 0 : lend.connection;
  const MessageView& view = lend.message.message->view();
  if (c == nullptr || !c->is_live() ||
      (!is_persistent && !shares(c->subscriptions.filters, view.topic))) {
    return answer_group(by, lend.place, AnswerKind::absent);
  }
  if (!may_receive(*c, view.topic) ||
      !fits(*c, view, context_.store_now, lend.options, lend.subscription_ids)) {
    return answer_group(by, lend.place, AnswerKind::unfit);
  }
  WaitingMessages& queue = c->outbound.waiting;
  const bool is_qos0 = (lend.options & 3) == 0;
  // A later message could overtake a requeued one. PublisherAffinity limits the bytes instead.
  const bool is_slow = is_qos0 ? is_output_full(*c)
                               : !queue.empty() && queue.bytes() > context_.settings.max_waiting &&
                                     !context_.settings.shares_by_publisher;
  if (is_slow) return answer_group(by, lend.place, AnswerKind::failed);  // The group retries.
  if (is_qos0) {
    write(*c, view, 0, lend.options, false, lend.subscription_ids);
    return answer_group(by, lend.place, AnswerKind::done);
  }
  queue.push({lend.message.message, lend.options, std::move(lend.subscription_ids), lend.place});
  send_queued(*c);
}

// The group has stored that no other member gets the message, so its PUBREC can be answered.
void Outbound::on(const hop::GroupTaken& taken) {
  Connection* const c = context_.find_live(taken.connection);
  if (c == nullptr) return;
  c->outbound.lent.erase(taken.packet_id);
  send_pubrel(*c, taken.packet_id);
}

void Outbound::release(Connection& c) {
  OutboundState& state = c.outbound;
  for (const auto& [id, lent] : state.lent) {
    // A QoS 2 message that the client may have must not go to another member (MQTT-4.8.2-5).
    const bool may_have_it = state.window.awaits(PacketType::pubrec, id);
    if (may_have_it) ++context_.counters.dropped_group_ended;
    answer_group(c.id, lent.place, may_have_it ? AnswerKind::done : AnswerKind::returned);
  }
  state.lent.clear();
  while (!state.waiting.empty()) answer_group(c.id, state.waiting.pop().lent, AnswerKind::returned);
}

bool Outbound::decline(const MessageView& view) {
  std::optional<GroupOffer> offered = offer_of(view.origin);
  if (!offered || offered->is_declined) return false;
  offered->is_declined = true;
  const std::uint8_t options = view.retain ? retain_flag : 0;
  const Delivery to_group{Route::Kind::session, offered->lane, offered->group, options, {}};
  context_.to_leader(offered->lane)
      .emplace_back(
          hop::PublishTo{Carried{with_offer(view, *offered)}, {to_group}, Repeat::none, ReplyTo{}});
  return true;
}

void Outbound::answer_group(ConnectionId by, const GroupPlace& place, AnswerKind kind) {
  if (place.number == 0) return;
  context_.to_leader(place.lane).emplace_back(hop::GroupAnswer{place, kind, by, 0, 0, 0, 0});
}

// ---- acknowledgements --------------------------------------------------------------------------

void Outbound::on_ack(Connection& c, PacketType type, const mqtt::Ack& ack) {
  if (!c.is_persistent()) return on_clean_ack(c, type, ack);
  hop::AckKind kind = is_declined(c, ack) ? hop::AckKind::pubrec_refused : hop::AckKind::puback;
  if (type == PacketType::pubcomp) kind = hop::AckKind::pubcomp;
  if (type == PacketType::pubrec) {
    kind = mqtt::is_failure(ack.reason) ? hop::AckKind::pubrec_refused : hop::AckKind::pubrec;
  }
  if (WrittenDeliveries* const written = c.outbound.written.get()) {
    kind == hop::AckKind::pubrec
        ? written->advance(ack.packet_id, WrittenDeliveries::Stage::received)
        : written->finish(ack.packet_id);
  }
  ack_to_lane(c, ack.packet_id, kind);
}

void Outbound::on_clean_ack(Connection& c, PacketType type, const mqtt::Ack& ack) {
  OutboundState& state = c.outbound;
  state.window.note_ack(context_.store_now);
  if (!state.lent.empty() && on_group_ack(c, type, ack)) return;
  const mqtt::PacketId id = ack.packet_id;
  if (type == PacketType::pubrec && !mqtt::is_failure(ack.reason)) return send_pubrel(c, id);
  bool is_freed = false;
  if (type == PacketType::puback) is_freed = state.window.on_puback(id);
  if (type == PacketType::pubcomp) is_freed = state.window.on_pubcomp(id);
  if (type == PacketType::pubrec) is_freed = state.window.on_refusal(id);
  if (!is_freed) return;
  const auto command = state.commands.find(id);
  if (command != state.commands.end()) {
    if (!is_declined(c, ack)) {
      acked_commands_.emplace_back(c.id, command->second);
      context_.to_leader(c.lane).emplace_back(
          hop::CommandAcked{c.client_id, std::move(command->second), false});
    }
    state.commands.erase(command);
  }
  state.waiting.empty() ? retained_.go_on(c) : send_queued(c);
  if (state.has_deferred_commands && state.window.has_room()) {
    state.has_deferred_commands = false;
    context_.to_leader(c.lane).emplace_back(hop::CommandOffer{c.client_id, c.id});
  }
}

bool Outbound::on_group_ack(Connection& c, PacketType type, const mqtt::Ack& ack) {
  OutboundState& state = c.outbound;
  const auto lent = state.lent.find(ack.packet_id);
  if (lent == state.lent.end()) return false;
  if (type == PacketType::pubrec && !mqtt::is_failure(ack.reason)) {  // PUBREL follows GroupTaken.
    lent->second.is_received = true;
    const GroupPlace& place = lent->second.place;
    context_.to_leader(place.lane)
        .emplace_back(hop::GroupAnswer{place, AnswerKind::received, c.id, ack.packet_id, 0, 0, 0});
    return true;
  }
  const bool is_freed = (type == PacketType::puback && state.window.on_puback(ack.packet_id)) ||
                        (type == PacketType::pubrec && state.window.on_refusal(ack.packet_id));
  if (!is_freed) return true;
  answer_group(c.id, lent->second.place, AnswerKind::done);
  state.lent.erase(lent);
  send_queued(c);
  return true;
}

void Outbound::send_pubrel(Connection& c, mqtt::PacketId id) {
  const bool is_known = c.outbound.window.on_pubrec(id);
  write_ack(c,
            {id, PacketType::pubrel,
             is_known ? ReasonCode::success : ReasonCode::packet_identifier_not_found},
            context_.settings);
  context_.send_control_packet(c);
}

}  // namespace naru::broker
