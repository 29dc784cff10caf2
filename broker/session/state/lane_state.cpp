#include "broker/session/state/lane_state.hpp"

#include <algorithm>
#include <map>
#include <tuple>

#include "broker/rules/evidence.hpp"
#include "broker/rules/stream_note.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/check.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

using namespace storage;  // NOLINT: the records are the vocabulary of this file.

bool OriginLess::operator()(const Origin& a, const Origin& b) const {
  return std::tie(a.node, a.incarnation, a.shard, a.number) <
         std::tie(b.node, b.incarnation, b.shard, b.number);
}

Origin origin_of(const OriginForgotten& record) {
  return {record.node, record.incarnation, record.shard, record.number};
}

Bytes rule_of(const StreamRow& row) { return Bytes{parse_note_text(row.note_text).source}; }

bool Seen::operator<(const Seen& other) const {
  if (!(origin == other.origin)) return OriginLess{}(origin, other.origin);
  return std::tie(stream, rule) < std::tie(other.stream, other.rule);
}

namespace {

Route route_of(LaneId lane, SessionNumber session, const FilterRow& row) {
  return {session, row.subscription_id, lane, Route::Kind::session, row.options};
}

}  // namespace

// One overload a record body: what it changes, and what that asks for.
struct LaneState::Applier {
  LaneState& lane;
  const RecordHead& head;
  std::uint64_t journal_number;
  const MessageRef& message;
  Effects& effects;

  std::uint64_t id() const { return cluster::LanePosition{head.term, head.index}.packed(); }

  void operator()(const SessionPut& body) const {
    Client& client = lane.devices_.find_or_add_client(body.client_id);
    if (body.replaced != 0) lane.end_session(client, effects);
    client.row = body.row;
    if (body.row.number == 0 || client.session) return;
    client.session = std::make_unique<Session>();
    client.session->number = body.row.number;
    client.session->client_id = body.client_id;
    if (is_group(body.client_id)) {
      client.session->group = std::make_unique<Group>();
      ++lane.groups_;
    }
    lane.queued_.insert(body.row.number);  // A start and copy() fill its queue directly.
    lane.sessions_[body.row.number] = client.session.get();
  }
  void operator()(const SessionErased& body) const {
    if (Client* const client = lane.find_client(body.client_id)) lane.end_session(*client, effects);
    lane.devices_.erase_client(body.client_id);
  }
  void operator()(const FiltersPut& body) const {
    Session* const session = lane.find_session(body.session);
    if (session == nullptr) return;
    for (const FilterRow& row : body.filters) {
      session->filters.put(row);
      effects.routes.push_back({true, row.filter, route_of(lane.lane_, body.session, row)});
    }
  }
  void operator()(const FiltersErased& body) const {
    Session* const session = lane.find_session(body.session);
    if (session == nullptr) return;
    for (const Bytes& filter : body.filters) {
      if (session->filters.erase(filter)) {
        effects.routes.push_back({false, filter, route_of(lane.lane_, body.session, {})});
      }
    }
  }
  void operator()(const Enqueued& body) const {
    const MessageView& view = message->view();
    if (body.once) lane.seen_.insert(Seen{view.origin, {}, {}, 0, cluster::lane_of(view.sender)});
    for (const Reference& reference : body.references) {
      Session* const session = lane.find_session(reference.session);
      if (session == nullptr) continue;
      SessionQueue::Entry entry;
      entry.journal_number = journal_number;
      entry.size = static_cast<std::uint32_t>(view.payload.size() + view.topic.size());
      entry.options = reference.options;
      entry.note_lifetime(view);
      const bool taken = session->group ? session->group->has_taker() : session->connection != 0;
      const bool soon = session->queue.bytes() < in_flight_bytes_max;
      if (taken && soon) entry.message = message;
      if ((reference.options & lent_flag) != 0) {
        session->lent[reference.number] = {place_of(view.origin)};
      }
      session->queue.enqueue(reference.number, std::move(entry), reference.subscription_ids,
                             lane.page_store_);
      lane.queued_.insert(reference.session);
      effects.sendable.push_back(reference.session);
    }
  }
  void operator()(const CursorPut& body) const {
    Session* const session = lane.find_session(body.session);
    if (session == nullptr) return;
    session->queue.apply(body.cursor);
    effects.sendable.push_back(body.session);
  }
  void owe(const OutboxRow& row) const {
    lane.load_outbox(id(), row, journal_number);
    Outbox& outbox = lane.outboxes_[id()];
    outbox.message = message;
    outbox.origin = message->view().origin;
  }
  void operator()(const OutboxPut& body) const { owe(body.row); }
  void operator()(const DelayedPut& body) const { owe(body.row); }
  void operator()(const DelayedPutAs& body) const { owe(body.row); }
  void operator()(const OutboxReleased& body) const { lane.release_outbox(body.id); }
  void operator()(const OutboxErased& body) const {
    const auto found = lane.outboxes_.find(body.id);
    if (found == lane.outboxes_.end()) return;
    lane.free_packet_id(body.id, found->second.row);
    lane.outboxes_.erase(found);
  }
  void operator()(const OriginForgotten& body) const {
    const Origin origin = origin_of(body);
    auto at = lane.seen_.lower_bound(Seen{origin, {}, {}});
    while (at != lane.seen_.end() && at->origin == origin) at = lane.seen_.erase(at);
  }
  void operator()(const CommandPut& body) const { lane.ledger_.put(body.row); }
  void operator()(const CommandPutIn& body) const { lane.ledger_.put(body.row); }
  void operator()(const CommandErased& body) const { lane.ledger_.erase(body.device, body.id); }
  void operator()(const StreamAppended& body) const {
    lane.stream(body.stream).apply(body, message ? message->view().stamp.received_at : 0);
    if (!body.once || !message) return;
    const MessageView& view = message->view();
    lane.seen_.insert(Seen{view.origin, body.stream, rule_of(body.row), body.offset,
                           cluster::lane_of(view.sender)});
  }
  void operator()(const StreamTrimmed& body) const { lane.stream(body.stream).apply(body); }
  void operator()(const StreamMarked& body) const { lane.stream(body.stream).apply(body); }
  void operator()(const StreamDated& body) const { lane.stream(body.stream).apply(body); }
  void operator()(const StreamSized&) const {}  // A lane in memory counts its own records.
  void operator()(const TimeRunsPut& body) const { lane.stream(body.stream).apply(body); }
  void operator()(const StreamsErased&) const {}  // ErasingStore follows its rows.
  void operator()(const ConsumerPut& body) const {
    lane.load_consumer(body.stream, body.consumer, body.cursor);
  }
  void operator()(const DevicePut& body) const { lane.load_device_row(body); }
  void operator()(const StatesChanged& body) const {
    const bool fits = lane.devices_.apply(body);
    NARU_CHECK(fits);
  }
  void operator()(const StatesCompacted& body) const { lane.devices_.apply(body); }
  void operator()(const PacePut& body) const {
    lane.paces_[name_in(body.stream, body.key)].applied = body.row;
  }
  void operator()(const PacePassed& body) const {
    const auto found = lane.paces_.find(name_in(body.stream, body.key));
    if (found == lane.paces_.end() || !found->second.applied) return;
    if (body.next != 0) return void(found->second.applied->next = body.next);
    found->second.applied.reset();
    if (!found->second.reserved) lane.paces_.erase(found);
  }
};

void LaneState::apply(const Record& record, std::uint64_t journal_number, const MessageRef& message,
                      Effects& effects) {
  if (!log_.advance({record.head.term, record.head.index})) return;
  std::visit(Applier{*this, record.head, journal_number, message, effects}, record.body);
}

void LaneState::end_session(Client& client, Effects& effects) {
  if (!client.session) return;
  const SessionNumber number = client.session->number;
  for (const FilterView& row : client.session->filters) {
    effects.routes.push_back({false, Bytes{row.filter}, route_of(lane_, number, {})});
  }
  const SessionQueue& queue = client.session->queue;
  for (const auto& [entry, lent] : client.session->lent) {
    const bool known = queue.sent_before(entry) && entry > queue.acked_through() &&
                       (queue.at(entry).options & 3) == 2;
    if (known) {
      effects.forfeited.push_back(lent.place);
    } else {
      effects.returned.push_back(answer_of(lent.place, AnswerKind::returned, lane_, number));
    }
  }
  client.session->work->returns.append_to(effects.returned);
  if (client.session->group) {
    client.session->group->receipts.append_to(effects.received);
    effects.dropped_with_groups += queue.waiting();
    --groups_;
  }
  connect(*client.session, 0);
  effects.ended.push_back(number);
  queued_.erase(number);
  sessions_.erase(number);
  client.session.reset();
}

void LaneState::connect(Session& session, ConnectionId connection) {
  if (std::exchange(session.connection, connection) != 0) --connected_;
  if (connection != 0) ++connected_;
}

void LaneState::count_sessions(SessionTally& tally) const {
  tally.sessions += sessions_.size() - groups_;
  tally.connected += connected_;
  tally.visited += queued_.size();
  erase_if(queued_, [&](SessionNumber number) {
    const SessionQueue& queue = sessions_.at(number)->queue;
    const std::uint64_t waiting = queue.waiting();
    tally.messages += waiting;
    tally.bytes += queue.bytes();
    tally.in_flight += queue.in_flight();
    tally.longest = std::max(tally.longest, waiting);
    return queue.last() == queue.acked_through();
  });
}

Client* LaneState::find_client(BytesView client_id) {
  const DeviceSlot* const slot = devices_.find_slot(client_id);
  return slot == nullptr ? nullptr : slot->client.get();
}

Session* LaneState::find_session(SessionNumber number) {
  if (number == 0) return nullptr;
  const auto found = sessions_.find(number);
  return found == sessions_.end() ? nullptr : found->second;
}

Outbox* LaneState::find_outbox(std::uint64_t id) {
  return const_cast<Outbox*>(std::as_const(*this).find_outbox(id));
}

const Outbox* LaneState::find_outbox(std::uint64_t id) const {
  const auto found = outboxes_.find(id);
  return found == outboxes_.end() ? nullptr : &found->second;
}

StreamLane& LaneState::stream(BytesView name) {
  // Each record looks up its stream several times. A few comparisons cost less than a hash.
  if (constexpr std::size_t few = 4; streams_.size() <= few) {
    for (auto& [known, records] : streams_) {
      if (known == name) return records;
    }
  }
  const auto found = streams_.find(name);
  if (found != streams_.end()) return found->second;
  return streams_.try_emplace(Bytes{name}, page_store_).first->second;
}

// A start reads what lies behind the mark; a step that may come again has to be there.
std::uint64_t LaneState::markable(BytesView stream) const {
  const auto found = streams_.find(stream);
  if (found == streams_.end()) return 0;
  std::uint64_t most = found->second.end() - 1;
  for (const Seen& step : seen_) {
    if (step.stream == stream) most = std::min(most, step.offset - 1);
  }
  return found->second.gaps().previous(most);
}

std::optional<WallMillis> LaneState::loss(WallMillis now) const {
  const WallMillis at = time_of_offset(offset_floor_);
  return offset_floor_ != 0 && at <= now + clock_tolerance ? std::optional{at} : std::nullopt;
}

bool LaneState::has_skipped_loss(WallMillis lost_at) const {
  return offset_floor_ >= offset_after_loss(lost_at, 0);
}

std::vector<ConsumerPut> LaneState::skip_lost_offsets(WallMillis now) {
  stream(dead_letter_stream);  // Its gap stores the floor of a lane that has no other stream.
  std::uint64_t last = offset_floor_;
  for (const auto& [name, each] : streams_) last = std::max(last, each.end());
  offset_floor_ = offset_after_loss(now, last);
  std::vector<ConsumerPut> records;
  for (auto& [name, each] : streams_) {
    const auto gaps = each.reserve_gap(offset_floor_);
    if (gaps) records.push_back({name, Bytes{gaps_consumer}, gaps->text()});
  }
  std::ranges::sort(records, {}, &ConsumerPut::stream);
  return records;
}

const Bytes* LaneState::consumer(BytesView stream, BytesView consumer) const {
  const auto found = consumers_.find(name_in(stream, consumer));
  return found == consumers_.end() ? nullptr : &found->second;
}

std::uint64_t LaneState::oldest_journal_number() const {
  std::uint64_t oldest = 0;
  for (const auto& [number, session] : sessions_) {
    oldest = older_entry(oldest, session->queue.oldest_journal_number());
  }
  for (const auto& [id, outbox] : outboxes_) oldest = older_entry(oldest, outbox.journal_number);
  return oldest;
}

std::unique_ptr<LaneState> LaneState::copy() const {
  auto lane = std::make_unique<LaneState>(lane_, page_store_);
  lane->devices_ = devices_.copy_rows();
  lane->devices_.apply_deferred();
  for (const auto& [client_id, client] : clients()) {
    lane->load_client(client_id, client.row);
    if (!client.session) continue;
    Session& session = *lane->find_session(client.row.number);
    for (const FilterView row : client.session->filters) session.filters.put(row);
    session.queue = client.session->queue;
    session.inbound = client.session->inbound;
    session.lent = client.session->lent;
  }
  lane->outboxes_ = outboxes_;
  lane->seen_ = seen_;
  lane->ledger_ = ledger_;
  lane->streams_ = streams_;
  lane->consumers_ = consumers_;
  lane->records_ = records_;
  lane->paces_ = paces_;
  lane->offset_floor_ = offset_floor_;
  lane->rewind();  // Nothing is reserved beyond what is applied.
  return lane;
}

void LaneState::rewind() {
  log_.rewind();
  for (auto& [number, session] : sessions_) session->queue.rewind();
  for (auto& [name, stream] : streams_) stream.rewind();
  for (auto& [name, pace] : paces_) pace.reserved = pace.applied;
  erase_if(paces_, [](const auto& each) { return !each.second.applied; });
}

void LaneState::load_client(Bytes client_id, SessionRow row) {
  Effects ignored;
  SessionPut body{std::move(client_id), std::move(row), 0};
  Applier{*this, RecordHead{lane_, 0, 0}, 0, nullptr, ignored}(body);
}

void LaneState::load_outbox(std::uint64_t id, const OutboxRow& row, std::uint64_t journal_number) {
  Outbox& outbox = outboxes_[id];
  outbox.row = row;
  outbox.journal_number = journal_number;
  if (!row.holds_packet_id()) return;
  Session* const session = find_session(row.session);
  if (session != nullptr) session->inbound[row.packet_id] = id;
}

// Of one that waits for its time nobody asks any more: its PUBCOMP does not wait, too.
void LaneState::release_outbox(std::uint64_t id) {
  Outbox* const outbox = find_outbox(id);
  if (outbox == nullptr) return;
  outbox->row.released = true;
  if (!outbox->row.holds_packet_id()) free_packet_id(id, outbox->row);
}

void LaneState::free_packet_id(std::uint64_t id, const OutboxRow& row) {
  Session* const session = find_session(row.session);
  if (session == nullptr) return;
  const auto inbound = session->inbound.find(row.packet_id);
  if (inbound != session->inbound.end() && inbound->second == id) session->inbound.erase(inbound);
}

void LaneState::load_consumer(BytesView stream, BytesView consumer, BytesView cursor) {
  // A restore gives gaps also to the streams that hold the tables.
  if (auto gaps = consumer == gaps_consumer ? OffsetGaps::parse(cursor) : std::nullopt) {
    offset_floor_ = std::max(offset_floor_, gaps->floor());
    this->stream(stream).apply(std::move(*gaps));
  } else if (const auto name = device_row_name(stream, consumer)) {
    devices_.put(*name, cursor);
  } else if (const auto row = parse_record_row(stream, consumer, cursor)) {
    records_.put(*row);
  } else if (cursor.empty()) {
    consumers_.erase(name_in(stream, consumer));
  } else {
    consumers_[name_in(stream, consumer)] = Bytes{cursor};
  }
}

void LaneState::load_device_row(const DevicePut& row) {
  devices_.put({static_cast<DeviceRowKind>(row.kind), row.id}, row.value);
}

void LaneState::load_pace(BytesView stream, BytesView key, PaceRow row) {
  paces_[name_in(stream, key)] = {row, row};
}

Bytes LaneState::digest() const {
  Bytes out;
  Encoder encode{out};
  for (const auto& [id, client] : clients()) {
    encode(id, client.row);
    if (!client.session) continue;
    std::vector<FilterRow> filters = client.session->filters.rows();
    std::ranges::sort(filters, {}, &FilterRow::filter);
    encode(filters);
    client.session->queue.encode_durable(out);
  }
  std::map<std::uint64_t, const Outbox*> outboxes;
  for (const auto& [id, outbox] : outboxes_) outboxes[id] = &outbox;
  for (const auto& [id, outbox] : outboxes) encode(id, outbox->row, outbox->row.due_at);
  for (const Seen& step : seen_) {
    const Origin& origin = step.origin;
    encode(origin.node, origin.incarnation, origin.shard, origin.number, step.stream, step.rule);
  }
  ledger_.each([&](const CommandRow& row) { encode(row, row.group); });
  std::map<BytesView, const StreamLane*> streams;
  for (const auto& [name, stream] : streams_) streams[name] = &stream;
  for (const auto& [name, stream] : streams) {
    StreamMarked mark = stream->mark(name);
    if (mark.offset != 0) encode(mark);
    if (!stream->gaps().empty()) encode(Bytes{name}, stream->gaps().text());
  }
  std::map<BytesView, BytesView> consumers;
  for (const auto& [name, cursor] : consumers_) consumers[name] = cursor;
  for (const auto& [name, cursor] : consumers) encode(Bytes{name}, Bytes{cursor});
  devices_.each_row([&](DeviceRowName name, const Bytes& value) {
    encode(static_cast<std::uint8_t>(name.kind), Bytes{name.id}, value);
  });
  if (records_.newest() != 0) encode(records_.newest());
  for (const auto& [name, record] : records_.records()) encode(name, record.version, record.value);
  std::map<BytesView, PaceRow> paces;
  for (const auto& [name, pace] : paces_) {
    if (pace.applied) paces[name] = *pace.applied;
  }
  for (const auto& [name, row] : paces) encode(Bytes{name}, row);
  return out;
}

}  // namespace naru::broker
