#include "broker/session/leader/lane_shard.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "broker/mqtt/topics.hpp"
#include "broker/session/context/group_identity.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

using namespace storage;  // NOLINT: the records are the vocabulary of this file.

namespace {
constexpr WallMillis clock_step_min = 1'000;
constexpr Duration sweep_every{50'000};  // How late an expiry may be noticed.
}  // namespace

LaneShard::LaneShard(const ShardSettings& settings, ShardRoutes& routes, Publisher& publisher,
                     ShardOutput& output, ShardCounters& counters, RetainedWatch& watch)
    : context_(settings, output, counters, watch),
      parts_(std::make_unique<LaneParts>(context_, publisher)),
      routes_(routes) {
  context_.units.on_failed = [this](PendingUnit& pending) { fail(pending); };
}

LaneShard::~LaneShard() = default;

LaneShard::JournalNeed LaneShard::journal_need() const {
  const std::uint64_t committed = context_.units.journal_committed();
  JournalNeed need{std::numeric_limits<std::uint64_t>::max(), committed};
  if (!context_.units.empty()) need.needed = committed + 1;
  std::uint64_t oldest = handover_.oldest_journal_number();
  context_.each_lane(
      [&](LaneState& lane) { oldest = older_entry(oldest, lane.oldest_journal_number()); });
  if (oldest != 0) need.needed = std::min(need.needed, oldest);
  return need;
}

// When a message on disk expires is not known until it is read, so each of them counts.
bool LaneShard::waits_for_time() const {
  bool has_records = false;
  context_.each_lane([&](LaneState& lane) {
    for (const auto& [name, stream] : lane.streams()) has_records |= stream.records() != 0;
  });
  const bool has_messages = journal_need().needed != std::numeric_limits<std::uint64_t>::max() ||
                            parts_->spool.size() != 0;
  return has_records || has_messages || !context_.dues.empty() || retained().has_expiring();
}

void LaneShard::put_meta(BytesView key, BytesView value, std::uint64_t request) {
  storage::Batch rows;
  rows.put(Family::meta, key, value);
  write_meta(rows, request);
}

void LaneShard::write_meta(const storage::Batch& rows, std::uint64_t request) {
  UnitDraft unit{context_.units};
  unit.rows().append(rows);
  if (request != 0) unit.request(request);
  unit.submit(request != 0);
}

// ---- outcomes of commits -----------------------------------------------------------------------

void LaneShard::on_committed(const std::vector<CommitOutcome>& outcomes, LiveSink& live) {
  context_.notify(&DeviceEvents::flush);  // They rest on earlier units, and must fail with them.
  committed_at_ = context_.store_now;
  LaneUnits& units = context_.units;
  for (const CommitOutcome& outcome : outcomes) {
    PendingUnit pending = units.take(outcome);
    if (outcome.failure) {
      units.begin_failing();
      fail(pending);
    } else {
      apply(pending, live);
    }
  }
  if (!units.failing() || units.awaits_committer()) return;
  // Everything behind the first failure has failed too: what it had reserved is given back.
  if (!units.is_replicated()) {
    context_.each_lane([this](LaneState& lane) {
      lane.rewind();
      parts_->queues.on_rewound(lane);
    });
  }
  units.end_failing();
}

void LaneShard::on_replicated(const std::vector<LaneCommit>& commits, LiveSink& live) {
  for (const LaneCommit& commit : commits) {
    const bool is_current =
        context_.decides(commit.lane) && context_.led(commit.lane).log().term() == commit.term;
    if (is_current) context_.units.replicated().on_committed(commit);
  }
  while (auto pending = context_.units.take_replicated()) apply(*pending, live);
}

void LaneShard::apply(PendingUnit& pending, LiveSink& live) {
  for (PendingRecord& each : pending.records) {
    LaneState& lane = context_.led(each.record.head.lane);
    lane.apply(each.record, each.journal_number, each.message, effects_);
    if (on_applied) on_applied(each.record);
    follow(lane, each.record, live);
    take_effects(lane);
  }
  context_.units.answer_committed(pending);
  context_.units.recycle(pending);
}

// What follows a committed record beyond the state it changed.
void LaneShard::follow(LaneState& lane, const Record& record, LiveSink& live) {
  if (const auto* cursor = std::get_if<CursorPut>(&record.body)) {
    parts_->queues.cursor_committed(lane, *cursor);
  } else if (const auto* opened = std::get_if<SessionPut>(&record.body)) {
    if (is_group(opened->client_id)) parts_->groups.track(lane.lane(), opened->row.number);
    parts_->clients.committed(lane, opened->client_id);
    context_.notify(&DeviceEvents::on_session_settled, lane, opened->client_id);
  } else if (const auto* ended = std::get_if<SessionErased>(&record.body)) {
    parts_->clients.committed(lane, ended->client_id);
    context_.notify(&DeviceEvents::on_session_settled, lane, ended->client_id);
  } else if (const auto* command = command_of(record)) {
    parts_->commands.committed(lane, *command);
  } else if (const auto* fewer = std::get_if<FiltersErased>(&record.body)) {
    parts_->filters.settled(lane, fewer->session);
  } else if (const auto* more = std::get_if<FiltersPut>(&record.body)) {
    parts_->filters.settled(lane, more->session);
    if (Session* const session = lane.find_session(more->session)) {
      parts_->clients.update_window(*session);
      parts_->commands.queue_all(lane, session->client_id);
    }
  } else if (const auto* appended = std::get_if<StreamAppended>(&record.body)) {
    parts_->streams.appended(lane, *appended);
  } else if (const auto* compacted = std::get_if<StatesCompacted>(&record.body)) {
    parts_->rows.changes().settle(lane.lane(), *compacted, false);
  } else if (const auto row = device_row_name(record.body)) {
    settle_row(lane, *row, false);
  }
  parts_->outboxes.committed(lane, record, live);
}

void LaneShard::fail(PendingUnit& pending) {
  ++context_.counters.failed_commits;
  for (const PendingRecord& each : pending.records) fail(each);
  context_.units.answer_failed(pending);
  if (!pending.retained.empty()) parts_->retained.failed(std::move(pending.retained));
  if (pending.spooled) parts_->spool.failed(*pending.spooled);
}

void LaneShard::fail(const PendingRecord& each) {
  LaneState& lane = context_.led(each.record.head.lane);
  const Body& body = each.record.body;
  if (const auto* cursor = std::get_if<CursorPut>(&body)) {
    parts_->queues.cursor_failed(lane, cursor->session);
  } else if (const auto* put = std::get_if<SessionPut>(&body)) {
    parts_->clients.failed(lane, put->client_id);
    context_.notify(&DeviceEvents::on_session_settled, lane, put->client_id);
  } else if (const auto* erased = std::get_if<SessionErased>(&body)) {
    parts_->clients.failed(lane, erased->client_id);
    context_.notify(&DeviceEvents::on_session_settled, lane, erased->client_id);
  } else if (const auto* queued = std::get_if<Enqueued>(&body)) {
    for (const Reference& reference : queued->references) {
      if ((reference.options & lent_flag) == 0) continue;
      parts_->groups.answer(answer_of(place_of(each.message->view().origin), AnswerKind::failed,
                                      lane.lane(), reference.session));
    }
  } else if (const auto* command = command_of(each.record)) {
    parts_->commands.failed(lane, *command);
  } else if (const auto* origin = std::get_if<OriginForgotten>(&body)) {
    parts_->origins.failed(*origin, lane.lane());
  } else if (std::holds_alternative<StreamAppended>(body)) {
    parts_->streams.failed(each.record, each.message);
    parts_->streams.paces().failed();
  } else if (std::holds_alternative<PacePassed>(body)) {
    parts_->streams.paces().failed();
  } else if (const auto* more = std::get_if<FiltersPut>(&body)) {
    parts_->filters.settled(lane, more->session);
  } else if (const auto* fewer = std::get_if<FiltersErased>(&body)) {
    parts_->filters.settled(lane, fewer->session);
  } else if (const auto* compacted = std::get_if<StatesCompacted>(&body)) {
    parts_->rows.changes().settle(lane.lane(), *compacted, true);
  } else if (const auto row = device_row_name(body)) {
    settle_row(lane, *row, true);
  }
  parts_->outboxes.failed(lane, each);
}

void LaneShard::settle_row(LaneState& lane, DeviceRowName name, bool has_failed) {
  parts_->rows.settle(lane, name);
  if (name.kind == DeviceRowKind::hold && !has_failed)
    parts_->commands.on_hold_erased(lane, name.id);
  if (name.kind == DeviceRowKind::pause && !has_failed)
    parts_->commands.on_pause_changed(lane, name.id);
  context_.notify(&DeviceEvents::on_row_settled, lane, name, has_failed);
}

void LaneShard::take_effects(LaneState& lane) {
  std::vector<RouteChange> changes;
  for (const Effects::RouteChange& change : effects_.routes) {
    if (mqtt::is_shared(change.filter)) {
      const Route& route = change.route;
      const Session* const session = lane.find_session(route.owner);
      MemberState state = MemberState::left;
      if (change.add && session != nullptr) {
        state = session->connection != 0 ? MemberState::connected : MemberState::away;
      }
      parts_->groups.tell(state, lane.lane(), route.owner,
                          {change.filter, route.options, route.subscription_id});
    } else if (context_.units.is_replicated()) {
      continue;  // The lane's replica has changed the routes already.
    } else if (change.add || effects_.ended.empty()) {
      changes.push_back({change.add, change.filter, change.route});
    } else {
      routes_.abandon(change.filter, change.route);
    }
  }
  if (!changes.empty()) routes_.change(changes);
  for (const SessionNumber number : effects_.ended) {
    parts_->groups.on_session_ended(lane.lane(), number);
    parts_->queues.drops(lane.lane()).forget(number);
    context_.output.horizon.push_back(
        {HorizonChange::Kind::session_ended, lane.lane(), number, 0, {}});
  }
  for (const hop::GroupAnswer& each : effects_.returned) parts_->groups.answer(each);
  for (const GroupPlace& place : effects_.forfeited) {
    parts_->groups.answer(answer_of(place, AnswerKind::done));
  }
  context_.counters.dropped_group_ended += effects_.forfeited.size() + effects_.dropped_with_groups;
  for (const hop::GroupAnswer& each : effects_.received) parts_->groups.confirm(each);
  for (const SessionNumber number : effects_.sendable) {
    Session* const session = lane.find_session(number);
    if (session == nullptr) continue;
    if (session->connection == 0 && !session->group)
      context_.notify(&DeviceEvents::on_queued_offline, lane, session->client_id);
    if (!session->lent.empty()) parts_->groups.track(lane.lane(), number);
    parts_->queues.touch(lane, *session);
  }
  effects_.clear();
}

void LaneShard::on_fetched(const Fetched& fetched, LiveSink& live) {
  if (fetched.request.session == 0) return parts_->outboxes.on_fetched(fetched, live);
  parts_->queues.on_fetched(fetched);
}

bool LaneShard::decides(BytesView key, std::uint64_t request) {
  if (context_.decides(cluster::lane_of(key))) return true;
  context_.output.answered.push_back({request, true});
  return false;
}

void LaneShard::await_commits(BytesView key, std::uint64_t request) {
  if (!decides(key, request)) return;
  context_.notify(&DeviceEvents::flush);
  UnitDraft unit{context_.units};
  unit.follow_earlier(context_.led(cluster::lane_of(key)));
  if (!context_.units.is_replicated()) {
    unit.request(request);
    return unit.submit(true);
  }
  unit.submit(true);
  UnitDraft after{context_.units};
  after.request(request);
  after.join_all();
}

void LaneShard::leaders_changed(const ClusterView& before, LiveSink& live) {
  handover_.follow(before, live);
  on_replicated({}, live);  // Abandoned units no longer hold up those after them.
  parts_->origins.leaders_changed(before);
  if (!before.can_publish() && context_.settings.cluster.can_publish())
    parts_->outboxes.retry_now();
  parts_->groups.leaders_changed(before);
}

void LaneShard::lose(MemberNumber node) {
  handover_.lose(node);
  parts_->gateways.lose(node);
  parts_->clients.lose(node);
  parts_->filters.lose();
  parts_->groups.lose(node);
  parts_->retained.lose(node);
}

void LaneShard::find(MemberNumber node, const ClusterView& before) {
  parts_->retained.find(node, before);
  parts_->groups.find(node);
}

// ---- time --------------------------------------------------------------------------------------

void LaneShard::on_time(Instant now, StoreMillis store_now, WallMillis wall) {
  context_.store_now = store_now;
  if (const WallMillis before = std::exchange(context_.wall, wall);
      wall + clock_step_min < before) {
    // A member corrects its clock before it leads anything.
    const ClusterView& view = context_.settings.cluster;
    if (view.homes.empty() || std::ranges::count(view.homes, view.member) != 0)
      context_.notify(&DeviceEvents::on_clock_doubted, before);
  }
  if (now < next_sweep_) return;
  next_sweep_ = now + sweep_every;
  swept_at_ = store_now;
  context_.units.shrink_spares();
  parts_->rows.shrink_spares();
  context_.each_lane([](LaneState& lane) { lane.ledger().unload(); });
  if (context_.units.failing()) return;  // It would fail at once, and be due again at once.
  while (const auto next = context_.dues.take(store_now)) due(*next);
  parts_->expiry.sweep();
  parts_->retained.expire();
  parts_->retained.forget_cleared();
  context_.notify(&DeviceEvents::on_tick);
  retry_failed(now);
}

// A commit often leaves work for the next sweeps, so they keep their pace for a second.
Instant LaneShard::next_deadline() const {
  constexpr StoreMillis idle_after = 1'000;
  const Duration longest = context_.settings.idle_sweep;
  const StoreMillis next_due = context_.dues.next();
  if (longest == Duration{0} || swept_at_ < committed_at_ + idle_after || next_due <= swept_at_)
    return next_sweep_;
  const auto longest_ms = static_cast<StoreMillis>(longest / Millis{1});
  const Millis pause{static_cast<Millis::rep>(std::min(next_due - swept_at_, longest_ms))};
  return next_sweep_ + std::max<Duration>(pause - sweep_every, Duration{0});
}

void LaneShard::due(const Due& due) {
  LaneState& lane = context_.led(due.lane);
  if (context_.closed.test(due.lane)) {  // It may stay.
    return context_.dues.set(due.kind, due.lane, due.name, context_.store_now + 1'000);
  }
  if (!context_.decides(due.lane)) return;
  switch (due.kind) {
    case DueKind::expiry:
    case DueKind::will: return parts_->clients.due(due.kind, lane, due.name);
    case DueKind::command: return parts_->commands.due(lane, due.name);
    case DueKind::undelivered: return parts_->commands.report_undelivered(lane, due.name);
    case DueKind::ended_commands: return parts_->commands.erase_ended(lane, due.name);
    case DueKind::outbox: return parts_->outboxes.due(due.lane, due.name);
    case DueKind::pace: return parts_->streams.paces().due(lane, due.name);
  }
}

void LaneShard::load(const Arrived& arrived) {
  if (arrived.stream.empty()) {
    parts_->queues.load(arrived);
  } else {
    parts_->streams.load(arrived);
  }
}

// Comes back to what the disk had no room for.
void LaneShard::retry_failed(Instant now) {
  parts_->spool.retry(now);
  if (context_.closed.any()) return;  // Their logs take nothing, and are closed for a moment.
  parts_->queues.retry();
  parts_->origins.retry();
  parts_->commands.retry();
  parts_->retained.retry();
  parts_->groups.retry();
  parts_->clients.retry();
  parts_->streams.paces().retry();
}

bool LaneShard::end_turn(LiveSink& live) {
  context_.notify(&DeviceEvents::flush);
  const bool is_left = parts_->outboxes.end_turn(live);
  parts_->queues.end_turn();
  parts_->spool.end_turn();
  routes_.set_uncommitted(context_.units.filters());
  return is_left;
}

void LaneShard::date_streams(const std::function<StoreMillis(WallMillis)>& store_time) {
  context_.each_lane([&](LaneState& lane) {
    for (auto& [name, stream] : lane.streams()) stream.date_loaded(store_time);
  });
}

void LaneShard::start(LiveSink& live) {
  context_.each_lane(
      [&](LaneState& lane) { handover_.begin(lane, live, context_.settings.was_stopped); });
  parts_->groups.started();
}

}  // namespace naru::broker
