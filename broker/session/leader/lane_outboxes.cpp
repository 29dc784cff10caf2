#include "broker/session/leader/lane_outboxes.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "broker/session/context/planted_fault.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "storage/base/check.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

using namespace storage;  // NOLINT: the records are the vocabulary of this file.

namespace {

// Of a record that begins one.
const OutboxRow* owed_by(const Record& record) {
  if (const auto* put = std::get_if<OutboxPut>(&record.body)) return &put->row;
  if (const auto* delayed = std::get_if<DelayedPut>(&record.body)) return &delayed->row;
  const auto* delayed = std::get_if<DelayedPutAs>(&record.body);
  return delayed == nullptr ? nullptr : &delayed->row;
}

OriginForgotten forgotten(const Origin& origin) {
  return {origin.node, origin.incarnation, origin.shard, origin.number};
}

}  // namespace

void LaneOutboxes::owe(LaneState& lane, OutboxRow row, MessageRef message, UnitDraft& unit) {
  context_.output.horizon.push_back({HorizonChange::Kind::outbox_opened, lane.lane(),
                                     lane.log().next().packed(), 0, message->view().origin});
  const SharedBytes bytes = Message::encoded_of(message);
  if (row.kind == OutboxKind::delayed && row.user) {
    unit.add(lane, DelayedPutAs{std::move(row), bytes}, std::move(message));
  } else if (row.kind == OutboxKind::delayed) {
    unit.add(lane, DelayedPut{std::move(row), bytes}, std::move(message));
  } else {
    unit.add(lane, OutboxPut{std::move(row), bytes}, std::move(message));
  }
}

void LaneOutboxes::publish(LaneState& lane, std::uint64_t id, Outbox& outbox, LiveSink& live) {
  if (outbox.publishing) return;
  if (context_.settings.planted == PlantedFault::clear_before_write &&
      std::exchange(outbox.releasing, false)) {
    UnitDraft early{context_.units};
    early.rows().erase(Family::inbound, outbox_key(lane.lane(), id));
    early.submit(true);
    return again(lane.lane(), id, outbox);
  }
  const bool is_early = !context_.settings.cluster.can_publish();  // Its readers may be elsewhere.
  const bool is_behind =
      outbox.row.kind == OutboxKind::inbound && is_behind_failed(lane, id, outbox.row.client_id);
  const auto& registry = context_.settings.fleet.credentials;
  const bool lacks_registry =
      outbox.row.kind == OutboxKind::delayed && registry && !registry->is_loaded();
  const bool waits = is_early || is_behind || lacks_registry || !context_.decides(lane.lane());
  if (waits || context_.store_now < paused_until_) return again(lane.lane(), id, outbox);
  if (!outbox.message) {
    context_.output.fetches.push_back({lane.lane(), 0, id, {0}, {outbox.journal_number}});
    return;
  }
  if (failed_[lane.lane()].erase(id) != 0) wake_next(lane, id, outbox.row.client_id);
  outbox.publishing = true;
  if (outbox.row.kind == OutboxKind::delayed) {
    if (!begin_delayed(lane.lane(), id, outbox)) return erase(lane, id, outbox);
    if (outbox.message->view().qos == 0) return erase_first(lane, id, outbox);
  }
  const MessageRef message = outbox.message;
  const Route from = parts_.clients.route_of(lane, outbox.row.client_id);
  const Waiter waiter{Waiter::Kind::outbox, id, lane.lane()};
  const auto attempt = std::exchange(outbox.published, true) ? Publisher::Attempt::repeat
                                                             : Publisher::Attempt::first;
  // By the time of a will or a delayed publish, another user may have the client id. A will's user
  // is not stored, so after a crash only the row of the same connection knows it.
  const Client* const client = lane.find_client(outbox.row.client_id);
  const bool is_same_connection =
      client != nullptr && client->row.epoch == message->view().stamp.epoch;
  const bool asks_row =
      outbox.row.kind == OutboxKind::inbound || (!outbox.row.user && is_same_connection);
  const std::optional<Bytes> user =
      asks_row ? judged_as(lane, outbox.row.client_id) : outbox.row.user;
  MessageView view = message->view();
  if (user) view.user = *user;
  // A stored message has lost its passage. A released QoS 2 message and an event were not held.
  if (view.passage == Passage::unknown && outbox.row.kind != OutboxKind::delayed && !view.is_will())
    view.passage = Passage::live;
  const auto outcome = publisher_.publish(view, message, from, attempt, waiter, live);
  if (!outcome.waits) on_published(lane.lane(), id, false);
}

void LaneOutboxes::on_published(LaneId lane_id, std::uint64_t id, bool failed) {
  LaneState& lane = context_.led(lane_id);
  Outbox* const outbox = lane.find_outbox(id);
  if (outbox == nullptr) return;
  if (failed) return again(lane_id, id, *outbox);
  erase(lane, id, *outbox);
}

void LaneOutboxes::erase(LaneState& lane, std::uint64_t id, Outbox& outbox) {
  bool urgent = outbox.row.kind == OutboxKind::inbound;
  if (outbox.row.kind == OutboxKind::delayed) {
    delayed_.landed(lane.lane(), id);
    EndingDelayed& ending = ending_[lane.lane()][id];
    ending.client_id = outbox.row.client_id;
    urgent = ending.message != nullptr;
  }
  UnitDraft unit{context_.units};
  unit.add(lane, OutboxErased{id, forgotten(outbox.origin)});
  unit.submit(urgent);
}

void LaneOutboxes::drop_waiting(LaneState& lane, BytesView client_id) {
  for (auto& [id, outbox] : lane.outboxes()) {
    const OutboxRow& row = outbox.row;
    if (row.client_id != client_id || outbox.publishing) continue;
    const bool is_waiting =
        row.released ? delayed_.cancel({row.due_at, lane.lane(), id}) : !outbox.releasing;
    if (!is_waiting) continue;
    outbox.publishing = true;
    erase(lane, id, outbox);
  }
}

// A client's publishes keep their order, from one session to the next: one that found no room holds
// up those behind it.
bool LaneOutboxes::is_behind_failed(const LaneState& lane, std::uint64_t id,
                                    BytesView client_id) const {
  const auto& failed = failed_[lane.lane()];
  return std::any_of(failed.begin(), failed.lower_bound(id), [&](std::uint64_t earlier) {
    const Outbox* const other = lane.find_outbox(earlier);
    return other != nullptr && other->row.kind == OutboxKind::inbound &&
           other->row.client_id == client_id;
  });
}

// Each by itself would wait its second, and what comes meanwhile behind it: for ever, where there
// is always more.
void LaneOutboxes::wake_next(const LaneState& lane, std::uint64_t id, BytesView client_id) {
  const auto& failed = failed_[lane.lane()];
  for (auto at = failed.upper_bound(id); at != failed.end(); ++at) {
    const Outbox* const next = lane.find_outbox(*at);
    if (next == nullptr || next->row.kind != OutboxKind::inbound) continue;
    if (next->row.client_id == client_id) return retry_.push_back({lane.lane(), *at});
  }
}

void LaneOutboxes::again(LaneId lane, std::uint64_t id, Outbox& outbox) {
  outbox.publishing = false;
  if (!outbox.row.released) return;  // Dropping it has failed.
  if (outbox.row.kind == OutboxKind::delayed) return delayed_again(lane, id, outbox);
  failed_[lane].insert(id);
  Bytes name;
  ByteWriter{name}.u64(id);
  context_.dues.set(DueKind::outbox, lane, name, context_.store_now + retry_after);
}

// A record of an outbox was not committed. What its client waits for it does not get; it has to
// come back and ask again.
void LaneOutboxes::failed(LaneState& lane, const PendingRecord& each) {
  if (const OutboxRow* const row = owed_by(each.record)) {
    if (Session* const session = lane.find_session(row->session)) {
      session->work.edit().receiving.erase(row->packet_id);
    }
    if (row->kind == OutboxKind::delayed) delayed_.discount(row->client_id);
    const auto id = cluster::LanePosition{each.record.head.term, each.record.head.index};
    context_.output.horizon.push_back({HorizonChange::Kind::outbox_closed, lane.lane(), id.packed(),
                                       0, each.message->view().origin});
  } else if (const auto* released = std::get_if<OutboxReleased>(&each.record.body)) {
    fail_release(lane, released->id);
  } else if (const auto* erased = std::get_if<OutboxErased>(&each.record.body)) {
    Outbox* const outbox = lane.find_outbox(erased->id);
    if (outbox == nullptr) return;
    ending_[lane.lane()].erase(erased->id);
    again(lane.lane(), erased->id, *outbox);
  }
}

void LaneOutboxes::fail_release(LaneState& lane, std::uint64_t id) {
  Outbox* const outbox = lane.find_outbox(id);
  if (outbox != nullptr) outbox->releasing = false;
  const auto waits = completing_[lane.lane()].find(id);
  if (waits == completing_[lane.lane()].end()) return;
  const ConnectionId connection = waits->second.first;
  completing_[lane.lane()].erase(waits);
  Session* const session = outbox == nullptr ? nullptr : lane.find_session(outbox->row.session);
  if (session != nullptr && session->connection == connection) {
    parts_.clients.part(lane, *session);  // A later PUBREL of it must not overtake this one.
  }
  context_.to_front(connection, hop::Evict{connection, quota_exceeded});
}

// A message is stored, released, or left by the last run: it goes out now or when it is due.
void LaneOutboxes::take_up(LaneState& lane, std::uint64_t id, Outbox& outbox, LiveSink& live) {
  if (outbox.row.kind == OutboxKind::delayed) {
    outbox.message = nullptr;  // The journal has it.
    if (outbox.row.released) delayed_.wait({outbox.row.due_at, lane.lane(), id});
  } else if (outbox.row.released) {
    publish_in_turn(outbox.row.client_id, {lane.lane(), id}, live);
  }
}

void LaneOutboxes::publish_in_turn(BytesView client_id, Owed owed, LiveSink& live) {
  const bool waits = put_off_.has_client(client_id) || !publisher_.budget().has_room_for_owed();
  waits ? put_off_.push(client_id, std::move(owed)) : publish(owed, live);
}

// One at least, whatever those took that did not have to wait.
void LaneOutboxes::publish_put_off(LiveSink& live) {
  while (!put_off_.empty()) {
    publish(put_off_.pop(), live);
    if (!publisher_.budget().has_room_for_owed()) return;
  }
}

void LaneOutboxes::publish(const Owed& owed, LiveSink& live) {
  LaneState& lane = context_.led(owed.lane);
  publisher_.budget().spend_on_owed([&] {
    const auto* const id = std::get_if<std::uint64_t>(&owed.what);
    if (id == nullptr) return publish(lane, std::get<ReleasedLive>(owed.what), live);
    if (Outbox* const outbox = lane.find_outbox(*id)) publish(lane, *id, *outbox, live);
  });
}

void LaneOutboxes::committed(LaneState& lane, const Record& record, LiveSink& live) {
  if (const OutboxRow* const row = owed_by(record)) {
    const auto id = cluster::LanePosition{record.head.term, record.head.index}.packed();
    Session* const session = lane.find_session(row->session);
    if (session != nullptr) {
      SessionWork& work = session->work.edit();
      work.receiving.erase(row->packet_id);
      const auto kept = work.volatile_inbound.find(row->packet_id);
      if (kept != work.volatile_inbound.end()) {
        work.volatile_bytes -= kept->second->encoded().size();
        work.volatile_inbound.erase(kept);
      }
    }
    return take_up(lane, id, *lane.find_outbox(id), live);
  }
  if (const auto* released = std::get_if<OutboxReleased>(&record.body)) {
    Outbox* const outbox = lane.find_outbox(released->id);
    if (outbox == nullptr) return;
    if (outbox->row.kind == OutboxKind::delayed) complete(lane, released->id);
    return take_up(lane, released->id, *outbox, live);
  }
  const auto* erased = std::get_if<OutboxErased>(&record.body);
  if (erased == nullptr) return;
  const OriginForgotten& from = erased->origin;
  context_.output.horizon.push_back(
      {HorizonChange::Kind::outbox_closed, lane.lane(), erased->id, 0, origin_of(from)});
  context_.to_every_shard(hop::OriginForget{from});
  complete(lane, erased->id);
  ended(lane, erased->id, live);
}

// Its PUBREL has waited for this.
void LaneOutboxes::complete(const LaneState& lane, std::uint64_t id) {
  const auto completing = completing_[lane.lane()].find(id);
  if (completing == completing_[lane.lane()].end()) return;
  const auto [connection, packet_id] = completing->second;
  completing_[lane.lane()].erase(completing);
  context_.to_front(connection, hop::Completed{connection, packet_id, true});
}

void LaneOutboxes::due(LaneId lane, BytesView name) {
  retry_.emplace_back(lane, ByteReader{name}.u64());
}

void LaneOutboxes::on_fetched(const Fetched& fetched, LiveSink& live) {
  LaneState& lane = context_.led(fetched.request.lane);
  const std::uint64_t id = fetched.request.outbox;
  Outbox* const outbox = lane.find_outbox(id);
  if (outbox == nullptr) return;
  outbox->message = fetched.messages.front();
  // One that is delayed goes out in its turn.
  if (outbox->row.kind == OutboxKind::delayed) return on_delayed_read(lane, id, *outbox);
  NARU_CHECK(outbox->message);  // An open outbox pins its entry.
  publish(lane, id, *outbox, live);
}

bool LaneOutboxes::end_turn(LiveSink& live) {
  publish_put_off(live);
  while (!retry_.empty()) {
    std::ranges::sort(retry_);  // As they were published.
    for (const auto& [lane_id, id] : std::exchange(retry_, {})) {
      LaneState& lane = context_.led(lane_id);
      if (Outbox* const outbox = lane.find_outbox(id)) take_up(lane, id, *outbox, live);
    }
  }
  take_due();
  publish_taken(live);
  return !put_off_.empty();
}

void LaneOutboxes::retry_now() {
  context_.each_lane([this](const LaneState& lane) {
    for (const std::uint64_t id : failed_[lane.lane()]) retry_.emplace_back(lane.lane(), id);
  });
}

void LaneOutboxes::restart(LaneState& lane, LiveSink& live) {
  std::map<std::uint64_t, Outbox*> in_order;
  for (auto& [id, outbox] : lane.outboxes()) in_order[id] = &outbox;
  for (const auto& [id, outbox] : in_order) {
    if (outbox->row.kind == OutboxKind::delayed) delayed_.count(outbox->row.client_id);
    take_up(lane, id, *outbox, live);
  }
}

}  // namespace naru::broker
