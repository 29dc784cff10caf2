// Front's part that brings messages to clients, and their acknowledgements back.

#include <algorithm>

#include "broker/mqtt/encoder.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/session/context/command_topic.hpp"
#include "broker/session/context/group_identity.hpp"
#include "broker/session/front/answers.hpp"
#include "broker/session/front/front.hpp"
#include "broker/session/front/publish_head.hpp"
#include "broker/session/hop/subscription_options.hpp"

namespace naru::broker {

using mqtt::PacketType;
using mqtt::Qos;
using storage::MessageRef;
using storage::MessageView;

namespace {

constexpr std::uint64_t waiting_of_low_memory = 1u << 20;  // For a client that is behind.

// The topic to write in a PUBLISH: none where the client knows an alias for it. An alias that it is
// to learn must not make the packet too large for it.
BytesView shorten(Connection& c, const MessageView& view, mqtt::PublishHead& head) {
  const TopicAliases::Choice choice = c.aliases.choose(view.topic);
  head.topic_alias = choice.alias;
  if (choice.known) return {};
  if (c.packet_size_max != 0 && mqtt::publish_size(c.version, head, view.topic, view.properties,
                                                   view.payload) > c.packet_size_max) {
    head.topic_alias = 0;
    return view.topic;
  }
  c.aliases.sent(view.topic, choice);
  return view.topic;
}

}  // namespace

void Front::write(Connection& c, const MessageView& view, mqtt::PacketId id, std::uint8_t options,
                  bool dup, const std::vector<std::uint32_t>& ids) {
  ++counters_.deliveries_out;
  const std::size_t before = c.output.size();
  mqtt::PublishHead head = head_of(view, store_now_, id, options, dup, ids);
  const BytesView topic = c.aliases.may_send() ? shorten(c, view, head) : view.topic;
  mqtt::encode_publish(c.output, c.version, head, topic, view.properties, view.payload);
  counters_.bytes_out += c.output.size() - before;
  touch(c);
}

void Front::deliver(ConnectionId connection, const MessageView& view, MessageRef& kept,
                    std::uint8_t options, const std::vector<std::uint32_t>& ids) {
  Connection* const c = find(connection);
  if (c == nullptr || c->state != Connection::State::live) return;
  if ((options & member_flag) != 0 && !shares(c->filters, view.topic)) return;
  if (c->is_ruled() && !may(*c, Denial::Kind::deliver, view.topic)) return;
  if (!fits(*c, view, store_now_, options, ids)) {
    ++counters_.dropped_too_large;
    return;
  }
  if ((options & 3) == 0) {
    if (c->output.size() > settings_.max_output) {
      ++counters_.dropped_slow;
      return;
    }
    return write(*c, view, 0, options, false, ids);
  }
  publisher_.budget().expect_acks(options & 3);  // One for QoS 1, two for QoS 2.
  if (c->window.has_room() && c->waiting.empty() && c->output.size() <= settings_.max_output) {
    return write(*c, view, c->window.offer(static_cast<Qos>(options & 3)), options, false, ids);
  }
  if (!kept) kept = storage::Message::make(view);
  const std::uint64_t most = settings_.low_memory
                                 ? std::min(settings_.max_waiting, waiting_of_low_memory)
                                 : settings_.max_waiting;
  while (c->waiting.bytes() + kept->encoded().size() > most) {
    ++counters_.dropped_queue_full;
    if (!settings_.drop_oldest || c->waiting.empty()) return;
    answer(c->id, c->waiting.pop().lent, AnswerKind::returned);
  }
  c->waiting.push({kept, options, ids, {}});
}

void Front::send_waiting(Connection& c) {
  while (!c.waiting.empty() && c.window.has_room() && c.output.size() <= settings_.max_output) {
    const WaitingMessage next = c.waiting.pop();
    if (next.message->expired(store_now_)) {
      ++counters_.dropped_expired;
      answer(c.id, next.lent, AnswerKind::done);
      continue;
    }
    // The right may have ended while it waited.
    if (c.is_ruled() && !may(c, Denial::Kind::deliver, next.message->view().topic)) {
      answer(c.id, next.lent, AnswerKind::unfit);
      continue;
    }
    const mqtt::PacketId id = c.window.offer(static_cast<Qos>(next.options & 3));
    if (next.lent.number != 0) c.lent[id] = {next.lent};
    write(c, next.message->view(), id, next.options, false, next.subscription_ids);
  }
  retained_.go_on(c);
}

void Front::on(hop::QueueDeliver& deliver) {
  Connection* const c = find(deliver.connection);
  const MessageView& view = deliver.message.message->view();
  const bool is_here =
      c != nullptr && c->state == Connection::State::live && c->epoch == deliver.epoch;
  if (deliver.packet_id == 0 && (deliver.options & lent_flag) != 0) {
    hop::GroupLend lend{is_here ? deliver.connection : 0, place_of(view.origin), deliver.options,
                        std::move(deliver.message), std::move(deliver.subscription_ids)};
    return on(lend);
  }
  if (!is_here) return;
  // On its way from another node for too long. What its queue takes for sent goes on: were word of
  // a drop lost, it would come again, behind later ones. But no command is late.
  const bool is_over = deliver.message.message->expired(store_now_) &&
                       (deliver.packet_id == 0 || is_command(settings_.command_prefix, view.topic));
  if (is_over) {
    ++counters_.dropped_expired;
    if (deliver.packet_id == 0) return;
    to_leader(c->lane).emplace_back(
        hop::QueueAck{c->lane, c->session, c->epoch, deliver.packet_id, hop::AckKind::unfit});
    return;
  }
  const bool allowed = !c->is_ruled() || may(*c, Denial::Kind::deliver, view.topic);
  if (!allowed || !fits(*c, view, store_now_, deliver.options, deliver.subscription_ids)) {
    if (deliver.packet_id == 0) {
      if (allowed) ++counters_.dropped_too_large;
      return;
    }
    // Its place in the queue becomes free. What the client may know nobody else may have.
    const bool known = deliver.dup && (deliver.options & 3) == 2;
    const auto why = known     ? hop::AckKind::pubrec_refused
                     : allowed ? hop::AckKind::too_large
                               : hop::AckKind::unfit;
    if (known && allowed) ++counters_.dropped_too_large;
    to_leader(c->lane).emplace_back(
        hop::QueueAck{c->lane, c->session, c->epoch, deliver.packet_id, why});
    return;
  }
  if (deliver.packet_id == 0 && c->output.size() > settings_.max_output) {
    ++counters_.dropped_slow;
    return;
  }
  write(*c, view, deliver.packet_id, deliver.options, deliver.dup, deliver.subscription_ids);
}

void Front::on(const hop::QueueRelease& release) {
  Connection* const c = find(release.connection);
  if (c == nullptr || c->state != Connection::State::live) return;
  mqtt::encode_ack(c->output, c->version, PacketType::pubrel, release.packet_id,
                   ReasonCode::success);
  touch(*c);
}

void Front::on(hop::RetainedFound& found) {
  Connection* const c = find(found.connection);
  if (c == nullptr || c->state != Connection::State::live) return;
  retained_.watch().clean({settings_.place(), c->id}, found, [&](BytesView topic) {
    return std::ranges::any_of(
        c->filters, [&](const FilterView& row) { return mqtt::filter_matches(row.filter, topic); });
  });
  std::vector<std::uint32_t> ids;
  for (std::size_t i = 0; i < found.messages.size(); ++i) {
    MessageRef message = found.messages[i].message;
    const MessageView& view = message->view();
    if (is_echo(found.options[i], view, c->client_id)) continue;
    const auto qos = std::min<std::uint8_t>(found.options[i] & 3, view.qos);
    ids.clear();
    if (found.subscription_ids[i] != 0) ids.push_back(found.subscription_ids[i]);
    deliver(c->id, view, message, static_cast<std::uint8_t>(qos | retain_flag), ids);
  }
  on(found.rest);
}

void Front::on(hop::RetainedRest& rest) {
  Connection* const c = find(rest.query.connection);
  if (c == nullptr || c->state != Connection::State::live) {
    return retained_.go_on_without(std::move(rest));
  }
  retained_.keep(std::move(rest));
  retained_.go_on(*c);
}

// A command for a device with a clean session: sent if it has subscribed with QoS 1 or 2.
void Front::on(hop::CommandDeliver& deliver) {
  Connection* const c = find(deliver.connection);
  if (c == nullptr || c->state != Connection::State::live || c->session != 0) return;
  const MessageView& view = deliver.message.message->view();
  if (deliver.message.message->expired(store_now_)) return;
  const bool subscribed = any_brings_command(c->filters, view.topic);
  // Acknowledged: the lane did not know that yet, or that word was lost between two nodes.
  if (std::ranges::find(acked_commands_, std::pair{c->id, deliver.id}) != acked_commands_.end()) {
    to_leader(c->lane).emplace_back(hop::CommandAcked{c->client_id, std::move(deliver.id), false});
    return;
  }
  const bool under_way =
      std::ranges::any_of(c->commands, [&](const auto& each) { return each.second == deliver.id; });
  if (!subscribed || under_way || !fits(*c, view, store_now_, 1, {})) return;
  if (c->is_ruled() && !may(*c, Denial::Kind::deliver, view.topic)) return;
  if (!c->window.has_room()) {
    c->commands_wait = true;
    return;
  }
  const mqtt::PacketId id = c->window.offer(Qos::at_least_once);
  c->commands[id] = deliver.id;
  write(*c, view, id, 1, false, {});
  to_leader(c->lane).emplace_back(hop::CommandAcked{c->client_id, deliver.id, true});
}

// ---- acknowledgements from clients -------------------------------------------------------------

void Front::on_ack(Connection& c, const mqtt::Frame& frame) {
  mqtt::Ack ack;
  const mqtt::DecodeError error = mqtt::decode_ack(frame, c.version, ack);
  if (error != mqtt::DecodeError::none) return fail(c, frame, error);
  const PacketType type = mqtt::type_of(frame);
  if (type == PacketType::pubrel) return on_pubrel(c, ack);
  if (c.session == 0) return on_clean_ack(c, type, ack);
  hop::AckKind kind = hop::AckKind::puback;
  if (type == PacketType::pubcomp) kind = hop::AckKind::pubcomp;
  if (type == PacketType::pubrec) {
    kind = mqtt::is_failure(ack.reason) ? hop::AckKind::pubrec_refused : hop::AckKind::pubrec;
  }
  to_leader(c.lane).emplace_back(hop::QueueAck{c.lane, c.session, c.epoch, ack.packet_id, kind});
}

void Front::on_clean_ack(Connection& c, PacketType type, const mqtt::Ack& ack) {
  if (!c.lent.empty() && on_lent_ack(c, type, ack)) return;
  const mqtt::PacketId id = ack.packet_id;
  if (type == PacketType::pubrec && !mqtt::is_failure(ack.reason)) {
    const bool known = c.window.on_pubrec(id);
    write_ack(c, {id, PacketType::pubrel,
                  known ? ReasonCode::success : ReasonCode::packet_identifier_not_found});
    return touch(c);
  }
  bool freed = false;
  if (type == PacketType::puback) freed = c.window.on_puback(id);
  if (type == PacketType::pubcomp) freed = c.window.on_pubcomp(id);
  if (type == PacketType::pubrec) freed = c.window.on_refusal(id);
  if (!freed) return;
  const auto command = c.commands.find(id);
  if (command != c.commands.end()) {
    acked_commands_.emplace_back(c.id, command->second);
    to_leader(c.lane).emplace_back(
        hop::CommandAcked{c.client_id, std::move(command->second), false});
    c.commands.erase(command);
  }
  send_waiting(c);
  if (c.window.has_room() && std::exchange(c.commands_wait, false)) {
    to_leader(c.lane).emplace_back(hop::CommandOffer{c.client_id, c.id});
  }
}

}  // namespace naru::broker
