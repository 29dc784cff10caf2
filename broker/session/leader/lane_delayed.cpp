// LaneOutboxes' part that keeps publishes which are not to go out before their time. Each is an
// outbox of its publisher's lane (lane_outboxes.cpp); here is when.

#include <algorithm>
#include <utility>

#include "broker/session/leader/lane_parts.hpp"

namespace naru::broker {

using namespace storage;  // NOLINT: the records are the vocabulary of this file.

void LaneOutboxes::on(hop::PublishLater& later) {
  LaneState& lane = context_.led(later.lane);
  const bool is_twice = later.packet_id != 0;
  const hop::Received failed{later.connection, later.packet_id, hop::ReceiveResult::no_room};
  Session* session = nullptr;
  if (is_twice) {
    session = receiver(lane, later.session, later.connection, later.packet_id);
    if (session == nullptr) return;
  }
  const MessageRef& message = later.message.message;
  const BytesView client_id = message->view().sender;
  const std::uint64_t most = context_.settings.max_delayed_messages;
  if (most != 0 && delayed_.of_client(client_id) >= most) {
    ++context_.counters.refused_delayed;
    if (is_twice) return context_.to_front(later.connection, failed);
    if (later.reply.number == 0) return;
    context_.output.hops[later.reply.place].emplace_back(hop::Refused{later.reply.number});
    return;
  }
  if (!context_.room.sessions) ++context_.counters.refused_disk_full;
  if (!context_.room.sessions || (context_.units.is_behind_failed(later.reply))) {
    return is_twice ? context_.to_front(later.connection, failed)
                    : context_.units.refuse(later.reply);
  }
  if (is_twice && !session->work.edit().receiving.insert(later.packet_id).second) return;
  delayed_.count(client_id);
  UnitDraft unit{context_.units};
  owe(lane,
      {OutboxKind::delayed, Bytes{client_id}, later.session, later.packet_id, !is_twice,
       later.due_at, judged_as(lane, client_id)},
      message, unit);
  if (is_twice) {
    unit.reply(place_of(later.connection),
               hop::Received{later.connection, later.packet_id, hop::ReceiveResult::taken}, failed);
  }
  unit.reply(later.reply);
  unit.submit(message->view().qos != 0);
}

// Whose right to publish is asked for again when it is due; nothing: nobody asks what our own
// bridges may.
std::optional<Bytes> LaneOutboxes::judged_as(LaneState& lane, BytesView client_id) const {
  if (std::ranges::find(context_.settings.bridge_clients, client_id) !=
      context_.settings.bridge_clients.end()) {
    return std::nullopt;
  }
  // An id that is connected belongs to its user, also where its session is clean.
  if (const Presence* const presence = parts_.clients.find(client_id)) return presence->identity;
  const Client* const client = lane.find_client(client_id);
  if (client == nullptr || client->row.epoch == 0) return std::nullopt;
  return client->row.identity;
}

void LaneOutboxes::take_due() {
  if (context_.units.failing()) return;
  while (const auto next = delayed_.take_due(context_.store_now)) {
    const Outbox* const outbox = context_.led(next->lane).find_outbox(next->id);
    if (outbox == nullptr) continue;
    context_.output.fetches.push_back({next->lane, 0, next->id, {0}, {outbox->journal_number}});
  }
}

void LaneOutboxes::publish_taken(LiveSink& live) {
  while (const auto next = delayed_.first_taken()) {
    LaneState& lane = context_.led(next->lane);
    Outbox* const outbox = lane.find_outbox(next->id);
    const bool is_lost = outbox == nullptr || outbox->publishing;
    if (!is_lost && !outbox->message) return;
    delayed_.pass();
    if (!is_lost) publish(lane, next->id, *outbox, live);
  }
}

// What the journal has of it. A release that knows nothing of delayed publishes lets them go.
void LaneOutboxes::on_delayed_read(LaneState& lane, std::uint64_t id, Outbox& outbox) {
  if (outbox.message) return;
  ending_[lane.lane()][id].drop = EndingDelayed::Drop::lost;
  outbox.publishing = true;
  erase(lane, id, outbox);
}

// It goes out as of now, whenever it came in: streams keep it from here on. False: it does not,
// because it has expired, or its publisher may not publish it any more.
bool LaneOutboxes::begin_delayed(LaneId lane, std::uint64_t id, Outbox& outbox) {
  if (!outbox.published) {  // Else once more, for whom there was no room the first time.
    if (outbox.message->expired(context_.store_now)) {
      ending_[lane][id].drop = EndingDelayed::Drop::expired;
      return false;
    }
    const OutboxRow& row = outbox.row;
    const MessageView& view = outbox.message->view();
    if (row.user && !publisher_.admits_late(Late::delayed, {*row.user, row.client_id}, view.topic))
      return false;
    if (view.qos != 0) ++context_.counters.delayed_published;
  }
  MessageView view = outbox.message->view();
  view.stamp.received_at = context_.wall;
  view.passage = Passage::unknown;
  outbox.message = Message::make(view);
  return true;
}

// Nobody knows a QoS 0 message again: it goes out when it is known not to come once more.
void LaneOutboxes::erase_first(LaneState& lane, std::uint64_t id, Outbox& outbox) {
  EndingDelayed& ending = ending_[lane.lane()][id];
  ending.message = outbox.message;
  ending.user = outbox.row.user.value_or(Bytes{});
  erase(lane, id, outbox);
}

// It is out of the store.
void LaneOutboxes::ended(LaneState& lane, std::uint64_t id, LiveSink& live) {
  const auto found = ending_[lane.lane()].find(id);
  if (found == ending_[lane.lane()].end()) return;
  const EndingDelayed last = std::move(found->second);
  ending_[lane.lane()].erase(found);
  delayed_.discount(last.client_id);
  if (last.drop == EndingDelayed::Drop::expired) ++context_.counters.dropped_expired;
  if (last.drop == EndingDelayed::Drop::lost) ++context_.counters.dropped_lost;
  if (!last.message) return;
  ++context_.counters.delayed_published;
  const Route from = parts_.clients.route_of(lane, last.client_id);
  MessageView view = last.message->view();
  view.user = last.user;
  publisher_.publish(view, last.message, from, Publisher::Attempt::only, {}, live);
}

void LaneOutboxes::delayed_again(LaneId lane, std::uint64_t id, Outbox& outbox) {
  outbox.message = nullptr;
  delayed_.landed(lane, id);
  delayed_.pause(context_.store_now + retry_after);
  delayed_.wait({std::max(context_.store_now + retry_after, outbox.row.due_at), lane, id});
}

}  // namespace naru::broker
