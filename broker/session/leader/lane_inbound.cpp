// LaneOutboxes' part that takes QoS 2 publishes of lasting sessions in.

#include <limits>
#include <utility>

#include "broker/session/leader/lane_parts.hpp"

namespace naru::broker {

using namespace storage;  // NOLINT: the records are the vocabulary of this file.
using hop::ReceiveResult;

// Whose publish this is; nobody where it has gone, or has sent that before.
Session* LaneOutboxes::receiver(LaneState& lane, SessionNumber number, ConnectionId connection,
                                std::uint16_t id) {
  Session* const session = lane.find_session(number);
  if (session == nullptr || session->connection != connection) return nullptr;
  if (!session->inbound.contains(id) && !session->work->volatile_inbound.contains(id))
    return session;
  ++context_.counters.repeated;
  context_.to_front(connection, hop::Received{connection, id, ReceiveResult::taken});
  return nullptr;
}

// Until its PUBREL, or its session's end. Its bytes count until it is published.
ReceiveResult LaneOutboxes::keep(Session& session, std::uint16_t id, const MessageRef& message) {
  const std::uint64_t bytes = session.work->volatile_bytes + message->encoded().size();
  if (bytes > context_.settings.max_waiting) return ReceiveResult::unreleased;
  session.work.edit().volatile_bytes = bytes;
  session.work.edit().volatile_inbound[id] = message;
  return ReceiveResult::taken;
}

void LaneOutboxes::on(hop::Receive& receive) {
  LaneState& lane = context_.led(receive.lane);
  const std::uint16_t id = receive.packet_id;
  Session* const session = receiver(lane, receive.session, receive.connection, id);
  if (session == nullptr) return;
  const hop::Received done{receive.connection, id, ReceiveResult::taken};
  const hop::Received failed{receive.connection, id, ReceiveResult::no_room};
  // Behind one that is stored it is stored, too: it would overtake that at its PUBREL. And behind
  // what an earlier session has left put off, whose bytes count against no bound any more.
  constexpr std::uint64_t newest = std::numeric_limits<std::uint64_t>::max();
  const bool inherits =
      session->work->volatile_bytes == 0 && put_off_.has_client(session->client_id);
  const bool behind = !session->inbound.empty() || !session->work->receiving.empty() || inherits ||
                      is_behind_failed(lane, newest, session->client_id);
  if (!receive.durable && !behind && !context_.units.is_replicated()) {
    return context_.to_front(
        receive.connection,
        hop::Received{receive.connection, id, keep(*session, id, receive.message.message)});
  }
  if (!context_.room.sessions) {
    ++context_.counters.refused_disk_full;
    storage::MessageView refused = receive.message.message->view();
    refused.qos = 0;  // Nothing waits for the notice.
    refused.user = lane.find_client(session->client_id)->row.identity;
    publisher_.report_discarded(
        refused, classify_topic(context_.settings, refused.topic, refused.sender), {}, {});
    return context_.to_front(receive.connection, failed);
  }
  if (!session->work.edit().receiving.insert(id).second) return;  // Its PUBREC is on the way.
  UnitDraft unit{context_.units};
  owe(lane, {OutboxKind::inbound, session->client_id, session->number, id, false, 0},
      receive.message.message, unit);
  unit.reply(place_of(receive.connection), done, failed);
  unit.submit(true);
}

bool LaneOutboxes::save_received(LaneState& lane) {
  bool has_some = false;
  for (const auto& [client_id, client] : lane.clients()) {
    if (!client.session) continue;
    Session& session = *client.session;
    for (const auto& [id, message] : session.work->volatile_inbound) {
      has_some = true;
      if (!session.work.edit().receiving.insert(id).second) continue;
      UnitDraft unit{context_.units};
      owe(lane, {OutboxKind::inbound, client_id, session.number, id, false, 0}, message, unit);
      unit.submit(true);
    }
  }
  return has_some;
}

void LaneOutboxes::on(const hop::Release& release, LiveSink& live) {
  LaneState& lane = context_.led(release.lane);
  Session* const session = lane.find_session(release.session);
  if (session == nullptr || session->connection != release.connection) return;
  if (session->work->volatile_inbound.contains(release.packet_id)) {
    const auto volatile_one = session->work.edit().volatile_inbound.find(release.packet_id);
    ReleasedLive released{release.connection, release.packet_id, std::move(volatile_one->second),
                          session->number, judged_as(lane, session->client_id)};
    session->work.edit().volatile_inbound.erase(volatile_one);
    return publish_in_turn(session->client_id, {lane.lane(), std::move(released)}, live);
  }
  const auto inbound = session->inbound.find(release.packet_id);
  if (inbound == session->inbound.end()) {
    return context_.to_front(release.connection,
                             hop::Completed{release.connection, release.packet_id, false});
  }
  Outbox* const outbox = lane.find_outbox(inbound->second);
  if (outbox == nullptr) return;
  completing_[lane.lane()][inbound->second] = {release.connection, release.packet_id};
  if (outbox->releasing || outbox->row.released) return;  // PUBCOMP follows when it is published.
  outbox->releasing = true;
  UnitDraft unit{context_.units};
  unit.add(lane, OutboxReleased{inbound->second});
  unit.submit(true);
}

void LaneOutboxes::publish(LaneState& lane, const ReleasedLive& released, LiveSink& live) {
  if (Session* const session = lane.find_session(released.session)) {
    session->work.edit().volatile_bytes -= released.message->encoded().size();
  }
  const Waiter waiter{Waiter::Kind::completion, released.connection, released.packet_id};
  MessageView view = released.message->view();
  const Route from = parts_.clients.route_of(lane, view.sender);
  if (released.user) view.user = *released.user;
  if (view.passage == Passage::unknown) view.passage = Passage::live;  // Another node has read it.
  const auto outcome =
      publisher_.publish(view, released.message, from, Publisher::Attempt::only, waiter, live);
  if (!outcome.waits) live.on_published(waiter, false);
}

}  // namespace naru::broker
