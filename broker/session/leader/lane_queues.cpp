#include "broker/session/leader/lane_queues.hpp"

#include <algorithm>

#include "broker/mqtt/topics.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "broker/session/context/retained_search.hpp"
#include "broker/session/hop/subscription_options.hpp"
#include "broker/session/leader/bridge_queue.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "broker/session/publish/drop_notice.hpp"
#include "broker/session/publish/lane_relay.hpp"

namespace naru::broker {

using namespace storage;  // NOLINT: the records are the vocabulary of this file.

namespace {

// To who sent it in an earlier session and does not want its own.
bool goes_back(LaneState& lane, Delivery& delivery, const MessageView& view) {
  if ((delivery.options & not_to_sender) == 0) return false;
  delivery.options = static_cast<std::uint8_t>(delivery.options & ~not_to_sender);
  const Session* const session = lane.find_session(delivery.owner);
  return session != nullptr && session->client_id == view.sender;
}

// Returns true if the session is a bridge's, with a topic line of QoS 1 or 2 for the topic.
bool is_bridged_reliably(const ShardSettings& settings, const Session& session, BytesView topic) {
  return std::ranges::count(settings.bridge_clients, session.client_id) != 0 &&
         std::ranges::any_of(session.filters, [topic](const FilterView& row) {
           return (row.options & qos_bits) != 0 && mqtt::filter_matches(row.filter, topic);
         });
}

// A connected client gets QoS 0 at once, unless that would overtake what is queued for it.
bool is_queued_at_qos0(const ShardSettings& settings, const Session* session, BytesView topic,
                       std::uint8_t options) {
  if (session == nullptr) return false;
  if (!settings.queues_qos0_for(session->client_id) &&
      !is_bridged_reliably(settings, *session, topic))
    return false;
  if (session->group || (options & (lent_flag | member_flag)) != 0) return false;
  return !session->queue.attached() || session->queue.waiting() > session->queue.in_flight();
}

// Returns a delivery with QoS 0 if one of the session's own subscriptions matches the topic.
std::optional<Delivery> match_filters(const Session& session, BytesView topic) {
  std::optional<Delivery> delivery;
  for (const FilterView row : session.filters) {
    if (mqtt::is_shared(row.filter) || !mqtt::filter_matches(row.filter, topic)) continue;
    if (!delivery) delivery.emplace();
    if (row.subscription_id != 0) delivery->subscription_ids.push_back(row.subscription_id);
  }
  return delivery;
}

// Returns true if a QoS 0 message could overtake an older message of its topic.
bool could_overtake(const Session& session, const MessageView& view, std::uint8_t options) {
  if (session.work->deferred.empty() && !session.queue.has_unsent_through(session.queue.reserved()))
    return false;
  // A group has its own order. The broker's deltas and jobs could be withdrawn while they wait.
  if ((options & (lent_flag | member_flag)) != 0 ||
      (view.stamp.publish == 0 && view.topic.starts_with('$')))
    return false;
  constexpr std::size_t filters_checked_max = 64, deferred_checked_max = 256;
  const Fifo<DeferredDelivery>& deferred = session.work->deferred;
  if (session.filters.size() > filters_checked_max || deferred.size() > deferred_checked_max)
    return true;
  // The subscription that has deferred a message may have been removed or lowered since.
  for (std::size_t i = 0; i < deferred.size(); ++i) {
    if (deferred[i].deliver.message.message->view().topic == view.topic) return true;
  }
  return std::ranges::any_of(session.filters, [&view](const FilterView& row) {
    return (row.options & qos_bits) != 0 && mqtt::filter_matches(row.filter, view.topic);
  });
}

// Returns true if a group dispatched the message before it learned of the session's current
// connection. The message would overtake those that the former connection has requeued. The group
// puts the connection's tag from LaneGroups::tell() into `reply.place`. The tag is 0 with round
// robin, and from a node of an older release.
bool is_for_former_connection(const Session* session, const hop::PublishTo& publish) {
  const std::uint16_t tag = publish.reply.place;
  return tag != 0 && session != nullptr && session->connection != 0 &&
         tag != connection_tag(*session);
}

}  // namespace

// Whether a limit of the session keeps a new message out. Where the
// oldest have to go instead, drop_oldest() follows when it is on disk.
bool LaneQueues::over_limit(const Session& session, const MessageView& view) const {
  const ShardSettings& settings = context_.settings;
  if (settings.drop_oldest) return false;
  const std::size_t size = view.payload.size() + view.topic.size();
  const std::size_t waiting = session.queue.waiting();
  const bool many = settings.max_queued_messages != 0 &&
                    waiting >= settings.max_queued_messages + session.queue.in_flight();
  const bool large = settings.max_queued_bytes != 0 && waiting > 0 &&
                     session.queue.promised_bytes() + size > settings.max_queued_bytes;
  return many || large;
}

void LaneQueues::note_drop(const Session& session, DropCause cause, BytesView topic) {
  context_.output.traces.note_drop(session.client_id, cause, topic);
  drops_.of(session.client_id).add(session.number, cause, context_.wall);
}

void LaneQueues::count_overflow(const Session& session, BytesView topic) {
  note_drop(session, DropCause::queue_full, topic);
  ++context_.counters.dropped_queue_full;
  if (!session.group &&
      std::ranges::count(context_.settings.bridge_clients, session.client_id) == 0)
    ++dropped_for_clients_;
}

void LaneQueues::drop_oldest(LaneState& lane, Session& session) {
  const ShardSettings& settings = context_.settings;
  SessionQueue& queue = session.queue;
  const bool is_bridge = takes_drop_notices(settings, session);
  const auto is_over = [&] {
    const auto [messages, bytes] =
        is_bridge ? size_without_notices(queue) : QueueSize{queue.stored(), queue.bytes()};
    const bool many = settings.max_queued_messages != 0 &&
                      messages > settings.max_queued_messages + queue.in_flight();
    return many ||
           (settings.max_queued_bytes != 0 && messages > 1 && bytes > settings.max_queued_bytes);
  };
  while (is_over()) {
    bool is_notice = false;
    if (const std::uint64_t number = is_bridge ? queue.find_oldest_waiting() : 0) {
      if (!queue.at(number).message) fetch(lane, session, number);
      const MessageRef message = queue.at(number).message;
      if (!message) return;  // The notice needs its topic. on_fetched() touches the session again.
      is_notice = mqtt::is_drop_notice(message->view().properties, message->view().payload);
      queue_drop_notice(context_, lane, session, message->view(), number);
    }
    if (queue.drop_oldest_waiting() == 0) return;
    if (!is_notice) count_overflow(session, {});
  }
}

void LaneQueues::notify_full_bridges(const hop::PublishTo& publish, UnitDraft& unit) {
  const MessageView& view = publish.message.message->view();
  LaneState* pending = nullptr;
  for (const Delivery& delivery : publish.deliveries) {
    if (delivery.kind != Route::Kind::session || (delivery.options & qos_bits) == 0) continue;
    LaneState& lane = context_.led(delivery.place);
    Session* const session = lane.find_session(delivery.owner);
    if (session == nullptr || !takes_drop_notices(context_.settings, *session)) continue;
    if (!over_limit(*session, view)) {
      session->queue.forget_drop_notices();  // This message can make values fit again.
    } else if (queue_drop_notice(context_, lane, *session, view, 0)) {
      pending = &lane;
    }
  }
  if (pending != nullptr) unit.follow_earlier(*pending);
}

void LaneQueues::deliver_now(Session& session, const Carried& message, const Delivery& delivery) {
  if (session.group) return parts_.groups.pass_on(session, message, delivery.options);
  if (session.connection == 0) return;  // QoS 0 is not kept for who is away.
  if ((delivery.options & member_flag) != 0 &&
      !shares(session.filters, message.message->view().topic))
    return;
  hop::QueueDeliver deliver{session.connection,       session.epoch, 0,
                            delivery.options,         false,         message,
                            delivery.subscription_ids};
  if (!could_overtake(session, message.message->view(), delivery.options))
    return context_.to_front(session.connection, std::move(deliver));
  DeferredDelivery deferred{session.queue.reserved(), std::move(deliver)};
  SessionWork& work = session.work.edit();
  work.deferred_bytes += deferred.bytes();
  work.deferred.push_back(std::move(deferred));
  send_deferred(session);
}

// True when the delivery became a reference in a queue.
bool LaneQueues::enqueue_one(LaneState& lane, const Delivery& delivery, const MessageView& view,
                             std::vector<Reference>& references) {
  Session* const session = lane.find_session(delivery.owner);
  if (session == nullptr) return false;
  const bool lent = (delivery.options & lent_flag) != 0;  // A window of them at most.
  const std::size_t size = view.payload.size() + view.topic.size();
  if (mqtt::is_drop_notice(view.properties, view.payload) &&
      !takes_drop_notices(context_.settings, *session))
    return false;
  if (!lent && over_limit(*session, view)) {
    count_overflow(*session, view.topic);
    return false;
  }
  const bool reuse = context_.settings.planted == PlantedFault::reuse_packet_id;
  const std::uint64_t number = reuse ? session->queue.last() + 1 : session->queue.reserve(size);
  references.push_back({session->number, number, delivery.options, delivery.subscription_ids});
  return true;
}

// From a group: where it cannot be taken, the group hears of it.
void LaneQueues::enqueue_lent(LaneState& lane, const Delivery& delivery, const MessageView& view,
                              std::vector<Reference>& references) {
  const Session* const session = lane.find_session(delivery.owner);
  const bool is_here =
      session != nullptr && session->connection != 0 && shares(session->filters, view.topic);
  if (is_here && context_.room.sessions) {
    enqueue_one(lane, delivery, view, references);
  } else {
    const AnswerKind why = is_here ? AnswerKind::failed : AnswerKind::absent;
    parts_.groups.answer(answer_of(place_of(view.origin), why, delivery.place, delivery.owner));
  }
}

void LaneQueues::deliver_qos0(LaneState& lane, const Carried& message, const Delivery& delivery,
                              std::vector<Reference>* references) {
  const MessageView& view = message.message->view();
  Session* const session = lane.find_session(delivery.owner);
  if ((delivery.options & copy_flag) != 0) {  // It could be withdrawn in a queue.
    const auto matched = session != nullptr ? match_filters(*session, view.topic) : std::nullopt;
    if (matched) deliver_now(*session, message, *matched);
    return;
  }
  if (references != nullptr &&
      is_queued_at_qos0(context_.settings, session, view.topic, delivery.options)) {
    enqueue_one(lane, delivery, view, *references);
    return;
  }
  const bool lent = (delivery.options & lent_flag) != 0;
  const bool is_here = session != nullptr && (session->group || session->connection != 0) &&
                       (!lent || shares(session->filters, view.topic));
  if (is_here) deliver_now(*session, message, delivery);
  if (!is_here && lent) {
    parts_.groups.answer(
        answer_of(place_of(view.origin), AnswerKind::absent, delivery.place, delivery.owner));
  }
}

// Counts it, too.
bool LaneQueues::is_repeated(LaneState& lane, const hop::PublishTo& publish) {
  const Origin& origin = publish.message.message->view().origin;
  const bool repeated = publish.repeat != Repeat::none &&
                        context_.settings.planted != PlantedFault::forget_dedup &&
                        (lane.has_seen({origin, {}, {}}) ||
                         arrived_.find({origin, context_.arrival_scope(lane.lane())}) != nullptr);
  if (repeated) ++context_.counters.repeated;
  return repeated;
}

void LaneQueues::on(hop::PublishTo& publish, LiveSink& live) {
  MessageRef kept = publish.message.message;
  const MessageView& view = kept->view();
  if (publish.deliveries.size() > 1) {  // It takes a buffer even for one.
    std::ranges::stable_sort(publish.deliveries, {}, &Delivery::place);
  }
  UnitDraft unit{context_.units};
  const bool behind = context_.units.is_behind_failed(publish.reply);
  if (context_.settings.can_be_gateway() && !context_.settings.drop_oldest &&
      context_.room.sessions && !behind)
    notify_full_bridges(publish, unit);
  bool refused = false;
  std::size_t at = 0;
  while (at < publish.deliveries.size()) {
    const Delivery& first = publish.deliveries[at];
    if (first.kind == Route::Kind::connection) {
      if (view.retain) context_.retained_watch.came_live({first.place, first.owner}, view.topic);
      live.deliver(first.owner, view, kept, first.options, first.subscription_ids);
      ++at;
      continue;
    }
    LaneState& lane = context_.led(first.place);
    const bool repeated = is_repeated(lane, publish);
    if (repeated && context_.units.is_replicated()) unit.follow_earlier(lane);
    std::vector<Reference> references;
    for (; at < publish.deliveries.size() && publish.deliveries[at].place == lane.lane() &&
           publish.deliveries[at].kind == Route::Kind::session;
         ++at) {
      Delivery& delivery = publish.deliveries[at];
      if (goes_back(lane, delivery, view)) continue;
      if (view.retain) context_.retained_watch.came_live({lane.lane(), delivery.owner}, view.topic);
      if ((delivery.options & 3) == 0) {
        const bool may_queue = !repeated && context_.room.sessions && !behind;
        deliver_qos0(lane, publish.message, delivery, may_queue ? &references : nullptr);
      } else if ((delivery.options & lent_flag) != 0) {
        if (is_for_former_connection(lane.find_session(delivery.owner), publish)) {
          parts_.groups.answer(answer_of(place_of(view.origin), AnswerKind::returned,
                                         delivery.place, delivery.owner));
        } else {
          enqueue_lent(lane, delivery, view, references);
        }
      } else if (!repeated && context_.room.sessions && !behind) {
        enqueue_one(lane, delivery, view, references);
      } else if (!repeated && (behind || lane.find_session(delivery.owner) != nullptr)) {
        refused = true;
      }
    }
    if (references.empty()) continue;
    // An outbox does not wait for what has QoS 0 at either end, and so never repeats it.
    const auto has_qos = [](const Reference& each) { return (each.options & qos_bits) != 0; };
    const bool is_owed =
        publish.repeat == Repeat::owed && view.qos != 0 && std::ranges::any_of(references, has_qos);
    if (is_owed) parts_.origins.note(view, lane.lane());
    if (LaneRelay::is_its_number(publish.reply.number)) note_arrival(view.origin, lane.lane());
    unit.add(lane, Enqueued{Message::encoded_of(kept), std::move(references), is_owed}, kept);
  }
  if (refused && !context_.room.sessions) ++context_.counters.refused_disk_full;
  if (publish.reply.number == 0) return unit.submit(view.qos != 0);
  if (unit.empty() && !refused) return context_.units.accept(publish.reply);
  if (refused) context_.units.refuse(publish.reply);
  if (!refused) unit.reply(publish.reply);
  unit.submit(true);
}

void LaneQueues::on(hop::RetainedFound& found) {
  LaneState& home = context_.led(found.lane);
  Session* const session = home.find_session(found.session);
  if (session == nullptr) return;
  if (!found.first && session->walks != 0) --session->walks;
  if (!session->work->filter_hops.empty()) touch(home, *session);  // They may wait for this walk.
  context_.retained_watch.clean({found.lane, found.session}, found, [&](BytesView topic) {
    return std::ranges::any_of(session->filters, [&](const FilterView& row) {
      return mqtt::filter_matches(row.filter, topic);
    });
  });
  std::optional<UnitDraft> last;  // Each has one message.
  bool live = false;
  for (std::size_t i = 0; i < found.messages.size(); ++i) {
    const MessageRef& message = found.messages[i].message;
    if (is_echo(found.options[i], message->view(), session->client_id)) continue;
    Delivery delivery{Route::Kind::session, home.lane(), found.session, 0, {}};
    if (found.subscription_ids[i] != 0) delivery.subscription_ids = {found.subscription_ids[i]};
    const std::uint8_t asked =
        context_.settings.delivery_qos(message->view().qos, found.options[i] & qos_bits);
    const std::uint8_t qos = context_.room.sessions ? asked : 0;  // As for who subscribes now.
    delivery.options = static_cast<std::uint8_t>(qos | retain_flag | copy_flag);
    if (qos == 0) {  // Not for a connection that came after.
      if (session->connection == found.connection) {
        deliver_now(*session, found.messages[i], delivery);
        live = true;
      } else if (asked != 0) {
        ++context_.counters.refused_disk_full;
      }
      continue;
    }
    std::vector<Reference> references;
    if (!enqueue_one(home, delivery, message->view(), references)) continue;
    if (last) last->submit(true);
    last.emplace(context_.units);
    last->add(home, Enqueued{Message::encoded_of(message), std::move(references), false}, message);
  }
  go_on(*session, std::move(found.rest), live, last);
}

// The next step follows when the last message of this one has come back from the disk, and where
// some of it went to the connection, when that has room for more: its front asks then.
void LaneQueues::go_on(Session& session, hop::RetainedRest rest, bool live,
                       std::optional<UnitDraft>& last) {
  keep_wanted(rest.query,
              [&](const FilterRow& row) { return session.filters.contains(row.filter); });
  const bool more = !rest.query.filters.empty();
  if (more) ++session.walks;
  const Place front = place_of(rest.query.connection);
  const Place place = live ? front : rest.place;
  const bool far = front != context_.settings.place();
  if (more && (!live || far)) {  // Else its front notes it here.
    context_.retained_watch.asked_on(RetainedWatch::subscriber_of(rest.query), member_of(front));
  }
  const Hop next = live ? Hop{std::move(rest)} : Hop{std::move(rest.query)};
  if (more && !last) context_.output.hops[place].emplace_back(next);
  if (more && last) last->reply(place, next, next);
  if (last) last->submit(true);
}

void LaneQueues::on(const hop::QueueAck& ack) {
  LaneState& lane = context_.led(ack.lane);
  Session* const session = lane.find_session(ack.session);
  if (session == nullptr || session->epoch != ack.epoch || session->connection == 0) return;
  const std::uint64_t number = session->queue.find(ack.packet_id);
  if (number == 0) {
    if (ack.kind != hop::AckKind::pubrec) {
      if (parts_.clients.finish_orphan(*session)) touch(lane, *session);
      return;
    }
    // A client that still asks for a release gets one: its message has long been let go.
    return context_.to_front(session->connection,
                             hop::QueueRelease{session->connection, ack.packet_id});
  }
  touch(lane, *session);
  session->queue.note_ack(context_.store_now);
  switch (ack.kind) {
    case hop::AckKind::puback: {
      if (!session->queue.on_puback(number)) return;
      const auto command = session->commands.find(number);
      if (command == session->commands.end()) return;
      parts_.commands.step(lane, session->client_id, command->second, CommandState::delivered,
                           true);
      session->commands.erase(command);
      return;
    }
    case hop::AckKind::pubrec: return on_pubrec(lane, *session, number);
    case hop::AckKind::pubrec_refused: session->queue.drop(number); return;
    case hop::AckKind::too_large:
    case hop::AckKind::unfit:
      if (parts_.groups.refuse_lent(lane, *session, number)) return;
      if (ack.kind == hop::AckKind::too_large) ++context_.counters.dropped_too_large;
      session->queue.drop(number);
      return;
    case hop::AckKind::pubcomp: session->queue.on_pubcomp(number); return;
  }
}

void LaneQueues::on_pubrec(LaneState& lane, Session& session, std::uint64_t number) {
  const auto lent = session.lent.find(number);
  if (lent != session.lent.end() && session.queue.at(number).state == SessionQueue::State::sent) {
    // PUBREL follows when the group has it on disk.
    lent->second.is_received = true;
    const GroupPlace& place = lent->second.place;
    return context_.to_leader_of(place.lane, hop::GroupAnswer{place, AnswerKind::received, 0, 0,
                                                              lane.lane(), session.number, number});
  }
  if (session.queue.on_pubrec(number)) send_releases(session);
}

}  // namespace naru::broker
