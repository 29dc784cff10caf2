// broker/replication/apply/lane_replica.cpp
#include "broker/replication/apply/lane_replica.hpp"

#include <algorithm>
#include <utility>

#include "broker/mqtt/topics.hpp"
#include "broker/replication/host/timed_blocks.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "broker/session/leader/lane_loading.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

using Change = HorizonChange::Kind;

// Returns null if the record has no place for a message.
SharedBytes* carried_message(storage::Body& body) {
  const auto find = []<class Kind>(Kind& each) -> SharedBytes* {
    if constexpr (std::is_same_v<Kind, storage::StreamAppended>) {
      return &each.row.message;
    } else if constexpr (requires { each.message; }) {
      return &each.message;
    } else {
      return nullptr;
    }
  };
  return std::visit(find, body);
}

// Decodes the record's message if it has one. Returns false if that message is malformed.
bool decode_carried(storage::Body& body, storage::MessageRef& message) {
  SharedBytes* const carried = carried_message(body);
  if (carried == nullptr) return true;
  if (*carried) message = storage::Message::decode(**carried);
  if (!message) return false;
  *carried = storage::Message::encoded_of(message);  // The record shares the message's bytes.
  return true;
}

// The same for a record whose message lacks this payload. It also converts the message's time.
bool decode_with_payload(storage::Record& record, Payload* payload, const storage::TimeShift& shift,
                         storage::MessageRef& message) {
  auto* const queued = std::get_if<storage::Enqueued>(&record.body);
  if (payload == nullptr || queued == nullptr || !queued->message) return false;
  std::weak_ptr<const storage::Message>& known = payload->messages[*queued->message];
  message = known.lock();
  if (!message) {
    storage::shift_times(record, shift);
    known = message = storage::Message::decode(Bytes{*queued->message}.append(payload->bytes));
  }
  if (message) queued->message = storage::Message::encoded_of(message);
  return message != nullptr;
}

bool opens_outbox(const storage::Body& body) {
  return std::holds_alternative<storage::OutboxPut>(body) ||
         std::holds_alternative<storage::DelayedPut>(body) ||
         std::holds_alternative<storage::DelayedPutAs>(body);
}

// Returns true if the record takes no journal number and changes no route. Until this replica
// leads, only readers of streams need its effect.
bool can_defer(const storage::RecordView& record) {
  return record.is<storage::StreamAppended>() || record.is<storage::StatesChanged>() ||
         record.is<storage::StatesCompacted>() || record.is<storage::ConsumerPut>() ||
         record.is<storage::DevicePut>() || record.is<storage::StreamDated>();
}

std::uint64_t packed_position(const storage::RecordHead& head) {
  return cluster::LanePosition{head.term, head.index}.packed();
}

storage::TimeShift shift_of(const TimedBlocks& entry, StoreMillis proposed_at) {
  // The entry may be older than this node's store time, so the shift names a later moment.
  const StoreMillis later = static_cast<std::int64_t>(proposed_at) < 1 ? 1 - proposed_at : 0;
  return {entry.time() + later, proposed_at + later};
}

}  // namespace

LoadedLane LaneReplica::lead(raft::Term term) {
  led_term_ = term;
  reported_ = 0;
  LoadedLane loaded{state_->copy(), {}, context_.arrivals.of_lane(lane()), term};
  if (context_.settings.planted == PlantedFault::forget_arrivals) loaded.arrived.clear();
  return loaded;
}

std::uint64_t LaneReplica::oldest_journal_number() const {
  if (erases_) return 1;  // Until the erasure is synced, a restart needs the old state's entries.
  std::uint64_t oldest = state_->oldest_journal_number();
  if (incoming_ && !incoming_->entries.empty()) {
    oldest = older_entry(oldest, incoming_->entries.front());
  }
  for (const auto& each : snapshots_) {
    const auto snapshot = each.lock();
    if (snapshot) oldest = older_entry(oldest, snapshot->oldest_journal_number());
  }
  return oldest;
}

// ---- preparing ---------------------------------------------------------------------------------

bool LaneReplica::defer_entry(const raft::EntryData& data) {
  storage::RecordHead last;
  const bool can_wait = TimedBlocks{*data}.each([&](BytesView bytes) {
    const std::optional<storage::RecordView> record = storage::RecordView::parse(bytes);
    if (record) last = record->head;
    return record && can_defer(*record);
  });
  if (!can_wait || last.term != led_term_) return can_wait;
  context_.tails.add(lane(), {packed_position(last), data});
  report_through(last);
  return true;
}

RowJob LaneReplica::prepare_deferred(std::span<const TimedEntry> entries) {
  struct Values {
    std::span<const TimedEntry> entries;
    std::vector<Prepared> runs{};  // An empty one stands for the next of `others`.
    std::vector<std::pair<BytesView, storage::TimeShift>> others{};
    bool is_readable = true;
  };
  const auto values = std::make_shared<Values>(Values{entries});
  const auto encode = [values, id = lane()] {
    for (const auto& timed : values->entries) {
      TimedBlocks entry{*timed.first};
      values->is_readable &= entry.each([&](BytesView record) {
        if (add_to_run(values->runs, id, record)) return true;
        values->runs.emplace_back();
        values->others.emplace_back(record, shift_of(entry, timed.second));
        return true;
      });
    }
    for (const Prepared& each : values->runs) {
      if (!each.run.empty()) each.run.write(each.rows);
    }
  };
  const auto prepare = [this, values] {
    auto other = values->others.begin();
    for (Prepared& each : values->runs) {
      if (each.run.empty()) {
        const auto& [record, shift] = *other++;
        if (!prepare_record(record, shift)) return false;
      } else {
        prepared_.push_back(std::move(each));
      }
    }
    return values->is_readable;
  };
  return {encode, prepare};
}

bool LaneReplica::prepare_entry(BytesView data, StoreMillis proposed_at) {
  TimedBlocks entry{data};
  const storage::TimeShift shift = shift_of(entry, proposed_at);
  return entry.each([&](BytesView record) {
    return add_to_run(prepared_, lane(), record) || prepare_record(record, shift);
  });
}

bool LaneReplica::prepare_chunk(BytesView bytes, const storage::TimeShift& shift) {
  LaneChunk chunk;
  if (!decode_fields(bytes, chunk)) return false;
  if (!incoming_) incoming_.emplace();
  new_origins_.insert(new_origins_.end(), chunk.origins.begin(), chunk.origins.end());
  for (OriginRow& each : chunk.arrivals) {
    context_.arrivals.add(each.arrived(lane()));
    incoming_->arrivals.arrivals.push_back(std::move(each));
  }
  incoming_->records = std::move(chunk.records);
  return incoming_->records.each([&](BytesView record) {
    const std::optional<NamingRecord> naming = NamingRecord::parse(record);
    return naming ? prepare_broadcast(*naming, shift)
                  : add_to_run(prepared_, lane(), record) || prepare_record(record, shift);
  });
}

// Returns false if no run takes the record.
bool LaneReplica::add_to_run(std::vector<Prepared>& prepared, LaneId lane, BytesView bytes) {
  const std::optional<storage::RecordView> record = storage::RecordView::parse(bytes);
  if (!record || record->head.lane != lane) return false;
  if (!prepared.empty() && !prepared.back().run.empty()) return prepared.back().run.add(*record);
  TelemetryRun run;
  if (!run.add(*record)) return false;
  prepared.emplace_back().run = std::move(run);
  return true;
}

bool LaneReplica::prepare_broadcast(const NamingRecord& naming, const storage::TimeShift& shift) {
  const LentPayloads::Known* const payload = context_.lent_payloads.find(naming.name);
  if (payload == nullptr || !prepare_record(naming.record, shift)) return false;
  Prepared& prepared = prepared_.back();
  auto* const queued = std::get_if<storage::Enqueued>(&prepared.record.body);
  if (queued == nullptr) return false;
  // The store could drop such an entry before it is offered, so it must not become the lender.
  if (!context_.horizon.is_queued(lane(), queued->references)) {
    prepared_.pop_back();
    return true;
  }
  prepared.lender = payload->lender;
  if (payload->lender != 0) {
    context_.horizon.borrow_payload(payload->lender, lane(), queued->references);
  } else {
    queued->message = std::make_shared<const Bytes>(*queued->message + payload->bytes);
    prepared.payload_name = naming.name;
  }
  return true;
}

// Each leader commits its lanes' part of a broadcast at another time. Only the first write stores
// the payload.
void LaneReplica::share_payload(BytesView name, Prepared& prepared) {
  auto& queued = std::get<storage::Enqueued>(prepared.record.body);
  if (queued.once || !context_.horizon.is_queued(lane(), queued.references)) return;
  const LentPayloads::Known* const known = context_.lent_payloads.find(name);
  if (known == nullptr || known->lender == 0) {
    prepared.payload_name = name;
    return;
  }
  prepared.lender = known->lender;
  context_.horizon.borrow_payload(known->lender, lane(), queued.references);
  queued.message = std::make_shared<const Bytes>(
      *queued.message, 0, queued.message->size() - prepared.message->view().payload.size());
}

// The horizon must know a session or an outbox before a journal entry names it.
bool LaneReplica::prepare_record(BytesView bytes, const storage::TimeShift& shift) {
  Prepared next;
  const std::optional<NamingRecord> naming = NamingRecord::parse(bytes);
  if (!storage::decode_record(naming ? naming->record : bytes, next.record) ||
      next.record.head.lane != lane())
    return false;
  const storage::Body& body = next.record.body;
  if (naming) {
    if (!decode_with_payload(next.record, context_.payloads->find(naming->name).get(), shift,
                             next.message))
      return false;
    share_payload(naming->name, next);
  } else {
    storage::shift_times(next.record, shift);
    if (!decode_carried(next.record.body, next.message)) return false;
  }
  if (next.message) {
    const storage::MessageView& view = next.message->view();
    const auto* const queued = std::get_if<storage::Enqueued>(&body);
    const auto* const appended = std::get_if<storage::StreamAppended>(&body);
    if (opens_outbox(body)) {
      context_.horizon.open_outbox(lane(), packed_position(next.record.head), view.origin);
    } else if (queued != nullptr && queued->once) {
      new_origins_.push_back(
          OriginRow::of({view.origin, {}, {}, 0, cluster::lane_of(view.sender)}));
    } else if (appended != nullptr && appended->once) {
      new_origins_.push_back(OriginRow::of({view.origin, appended->stream, rule_of(appended->row),
                                            appended->offset, cluster::lane_of(view.sender)}));
    }
  } else if (const auto* const put = std::get_if<storage::SessionPut>(&body)) {
    if (put->row.number != 0) context_.horizon.open_session(lane(), put->row.number);
  }
  prepared_.push_back(std::move(next));
  return true;
}

void LaneReplica::prepare_erase() {
  for (const auto& [client_id, client] : state_->clients()) {
    if (!client.session) continue;
    for (const FilterView row : client.session->filters) {
      if (mqtt::is_shared(row.filter)) continue;
      context_.routes.abandon(row.filter,
                              {client.session->number, 0, lane(), Route::Kind::session, 0});
    }
  }
  context_.routes.forget(lane());
  state_ = std::make_unique<LaneState>(lane(), context_.settings.page_store);
  context_.tails.drop_through(lane(), UINT64_MAX);
  erases_ = true;
  led_term_ = 0;
  new_origins_.clear();
  stale_origins_.clear();
  prepared_.clear();
  incoming_.reset();
  snapshots_.clear();
  postponed_.clear();
}

// ---- writing and applying ----------------------------------------------------------------------

void LaneReplica::write(std::vector<storage::CommitUnit>& units) const {
  if (erases_) {
    const Bytes prefix = origin_prefix(lane());
    units.push_back(erase_lanes({lane()}));
    units.back().rows.erase_range(storage::Family::log, prefix, storage::end_of_prefix(prefix));
    units.back().rows.erase(storage::Family::log, arrivals_key(lane()));
  }
  if (incoming_ && !incoming_->arrivals.arrivals.empty()) {
    units.emplace_back().rows.put(storage::Family::log, arrivals_key(lane()),
                                  storage::encode_row(incoming_->arrivals));
  }
  if (!new_origins_.empty() || !stale_origins_.empty()) {
    storage::Batch& rows = units.emplace_back().rows;
    for (const OriginRow& row : stale_origins_)
      rows.erase(storage::Family::log, origin_key(lane(), row));
    for (const OriginRow& row : new_origins_) {
      rows.put(storage::Family::log, origin_key(lane(), row), storage::encode_row(row));
    }
  }
  for (const Prepared& each : prepared_) {
    if (!each.run.empty()) {
      storage::Batch& rows = units.emplace_back().rows = std::exchange(each.rows, {});
      if (rows.empty()) each.run.write(rows);
      continue;
    }
    storage::write_record(each.record, units.emplace_back());
    units.back().lender = each.lender;
  }
}

void LaneReplica::apply(std::span<const storage::CommitOutcome> outcomes) {
  // Until the erasure is synced, a restart would still need the lane's journal entries.
  if (std::exchange(erases_, false)) context_.horizon.forget_lane(lane());
  outcomes = outcomes.last(prepared_.size());
  // Before a record of this write lets the sessions pass the lender.
  for (std::size_t i = 0; i < prepared_.size(); ++i) {
    if (!prepared_[i].payload_name.empty())
      context_.lent_payloads.on_stored(prepared_[i].payload_name, outcomes[i].journal_number);
  }
  if (incoming_) {
    incoming_->origins.insert(incoming_->origins.end(), new_origins_.begin(), new_origins_.end());
    incoming_->arrivals = {};
  }
  new_origins_.clear();
  stale_origins_.clear();

  for (std::size_t i = 0; i < prepared_.size(); ++i) {
    const std::uint64_t number = outcomes[i].journal_number;
    context_.journal_committed = std::max(context_.journal_committed, number);
    if (incoming_) {
      if (number != 0) incoming_->entries.push_back(number);
      continue;
    }
    if (TelemetryRun& run = prepared_[i].run; !run.empty()) {
      run.apply(*state_, context_.arrivals, context_.host.store_now());
      report_through(run.last());
    } else {
      apply_record(prepared_[i], number);
      report(prepared_[i].record.head, number);
    }
  }
  if (!prepared_.empty()) {
    const Prepared& last = prepared_.back();
    context_.tails.drop_through(
        lane(), packed_position(last.run.empty() ? last.record.head : last.run.last()));
  }
  prepared_.clear();
}

void LaneReplica::report(const storage::RecordHead& head, std::uint64_t journal_number) {
  if (head.term != led_term_ || head.index <= reported_) return;
  NARU_CHECK(head.index == reported_ + 1);
  reported_ = head.index;
  std::vector<LaneCommit>& commits = context_.commits;
  if (commits.empty() || commits.back().lane != lane() || commits.back().term != led_term_)
    commits.push_back({lane(), led_term_, {}});
  commits.back().journal_numbers.push_back(journal_number);
}

void LaneReplica::report_through(const storage::RecordHead& last) {
  while (last.term == led_term_ && reported_ < last.index)
    report({lane(), led_term_, reported_ + 1}, 0);
}

void LaneReplica::apply_record(const Prepared& prepared, std::uint64_t journal_number) {
  const auto& [head, body] = prepared.record;
  if (const auto* const forgotten = std::get_if<storage::OriginForgotten>(&body)) {
    const storage::Origin origin = origin_of(*forgotten);
    auto step = state_->seen().lower_bound({origin, {}, {}});
    for (; step != state_->seen().end() && step->origin == origin; ++step) {
      stale_origins_.push_back(OriginRow::of(*step));
    }
  }
  state_->log() = {head.term, head.index - 1};  // Raft has put the records in order.
  state_->apply(prepared.record, journal_number, prepared.message, effects_);
  take_effects();
  note_arrival(prepared);
  if (const auto* const put = std::get_if<storage::CursorPut>(&body)) {
    release({Change::session_passed, lane(), put->session, put->cursor.acked_through, {}});
    if (Session* const session = state_->find_session(put->session)) {
      session->lent.erase_if([&](const auto& each) { return !session->queue.is_open(each.first); });
    }
  } else if (const auto* const erased = std::get_if<storage::OutboxErased>(&body)) {
    release({Change::outbox_closed, lane(), erased->id, 0, origin_of(erased->origin)});
  } else if (const auto* const appended = std::get_if<storage::StreamAppended>(&body)) {
    state_->stream(appended->stream).date(appended->offset, context_.host.store_now());
  } else if (opens_outbox(body) && !std::holds_alternative<storage::OutboxPut>(body)) {
    state_->find_outbox(packed_position(head))->message =
        nullptr;  // Delayed: read again when it is due.
  }
}

void LaneReplica::note_arrival(const Prepared& prepared) {
  if (!prepared.message || prepared.message->view().qos == 0) return;
  const storage::Origin& origin = prepared.message->view().origin;
  const storage::Body& body = prepared.record.body;
  if (const auto* const appended = std::get_if<storage::StreamAppended>(&body)) {
    context_.arrivals.add_record(lane(), origin, appended->stream, appended->offset,
                                 appended->row.note_text);
  } else if (const auto* const queued = std::get_if<storage::Enqueued>(&body)) {
    // A retained copy has the same origin, and does not stand for the publish.
    const auto is_publish = [](const storage::Reference& to) {
      return (to.options & copy_flag) == 0;
    };
    if (std::ranges::any_of(queued->references, is_publish)) {
      context_.arrivals.add({lane(), origin, {}, {}, 0});
    }
  }
}

void LaneReplica::take_effects() {
  std::vector<RouteChange> changes;
  for (const Effects::RouteChange& change : effects_.routes) {
    if (mqtt::is_shared(change.filter)) continue;
    if (change.add || effects_.ended.empty()) {
      changes.push_back({change.add, change.filter, change.route});
    } else {
      context_.routes.abandon(change.filter, change.route);
    }
  }
  if (!changes.empty()) context_.routes.change(changes);
  for (const SessionNumber number : effects_.ended) {
    release({Change::session_ended, lane(), number, 0, {}});
  }
  effects_.clear();
}

void LaneReplica::release(const HorizonChange& change) {
  postponed_.push_back(change);
  release_postponed();
}

void LaneReplica::release_postponed() {
  std::erase_if(snapshots_, [](const auto& each) { return each.expired(); });
  if (!snapshots_.empty()) return;
  for (const HorizonChange& each : postponed_) change_horizon(context_.horizon, each);
  postponed_.clear();
}

// ---- snapshots ---------------------------------------------------------------------------------

std::shared_ptr<SnapshotSource> LaneReplica::open_snapshot() {
  const bool with_streams = context_.settings.planted != PlantedFault::skip_snapshot_streams;
  auto snapshot = std::make_shared<LaneSnapshot>(*context_.store, *state_,
                                                 context_.arrivals.of_lane(lane()), with_streams);
  snapshots_.push_back(snapshot);
  return snapshot;
}

void LaneReplica::load_snapshot(std::function<void(bool)> done) {
  if (!incoming_) return done(false);
  const auto store_time = [now = context_.host.store_now(),
                           wall = context_.host.wall()](WallMillis at) {
    const StoreMillis ago = at < wall ? wall - at : 0;
    return ago < now ? now - ago : 1;
  };
  const auto loaded = std::make_shared<Result<std::vector<LoadedLane>>>();
  context_.host.run_in_background(
      [loaded, store_time, &context = context_,
       only = LaneSelection{{lane()}, incoming_->entries}] {
        *loaded = load_lanes(*context.store, context.horizon, context.settings.page_store, 0, only,
                             store_time, true);
      },
      [this, loaded, done = std::move(done)] {
        if (*loaded) adopt(std::move((*loaded)->front()));
        done(loaded->has_value());
      });
}

void LaneReplica::adopt(LoadedLane loaded) {
  state_ = std::move(loaded.state);
  for (const OriginRow& row : std::exchange(incoming_, {}).value_or(Incoming{}).origins) {
    state_->load_seen(row.seen());
  }
  std::vector<RouteChange> changes;
  changes.reserve(loaded.routes.size());
  for (const auto& [filter, route] : loaded.routes) changes.push_back({true, filter, route});
  context_.routes.change(changes);
  for (Arrived& each : loaded.arrived) context_.arrivals.add(std::move(each));
}

}  // namespace naru::broker
