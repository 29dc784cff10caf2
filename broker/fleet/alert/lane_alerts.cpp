// broker/fleet/alert/lane_alerts.cpp
#include "broker/fleet/alert/lane_alerts.hpp"

#include "broker/fleet/alert/alert_step.hpp"
#include "broker/fleet/alert/gap_filling.hpp"
#include "broker/fleet/alert/open_trip.hpp"
#include "broker/fleet/alert/trip_loss.hpp"
#include "broker/fleet/alert/trip_step.hpp"
#include "broker/fleet/alert/watch_step.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/session/leader/device_event.hpp"
#include "broker/session/leader/lane_outboxes.hpp"
#include "broker/session/leader/lane_streams.hpp"
#include "broker/session/topics/device_topics.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {
namespace {

// A longer time between two ticks is a stall, in which no report could be read.
constexpr StoreMillis alert_tick_gap_max = 500;
constexpr std::size_t alert_wakes_per_tick = 1'000;

// `fix` is the position that the erasure has left in the state. Without one, the places that were
// derived from it go too.
void erase_places(DeviceWatch& watch, const std::optional<GeoPosition>& fix, WallMillis from,
                  WallMillis to) {
  const auto is_covered = [=](WallMillis at) { return from <= at && at <= to; };
  std::erase_if(watch.alerts.visits, [&](const ZoneVisit& visit) {
    const PendingCondition* const pending = watch.find_pending(visit.definition);
    return !fix || fix->at <= to || (pending != nullptr && is_covered(pending->since));
  });
  for (Parking& each : watch.trips.parked) {
    const bool is_confirmed =
        fix && fix->at > to && !has_left(each, {0, true, fix->point(), 0, {}, {}});
    if (each.place && (!fix || is_covered(each.place->at))) {
      each.place = is_confirmed ? fix : std::nullopt;
      each.erased_until = to;
    }
    if (each.odometer && is_covered(each.odometer->at) && !is_confirmed) each.odometer.reset();
  }
}

// The lost records may have ended these trips, so a later drive must not continue them.
void end_trips_before(WallMillis lost_at, DeviceWatch& watch, BytesView device) {
  for (std::size_t left = watch.trips.open.size(); left != 0; --left) {
    const OpenTrip& trip = watch.trips.open[left - 1];
    if (std::max({trip.started_at, trip.heard_at, measured_until(trip)}) < lost_at)
      end_trip(watch, trip.name, device, TripEnd::rolled_back, false);
  }
}

}  // namespace

const AlertSet& LaneAlerts::definitions() const {
  static const AlertSet none;
  return context_.settings.fleet.alerts ? *context_.settings.fleet.alerts : none;
}

WatchContext LaneAlerts::context_of(const LaneState& lane, BytesView device) const {
  const FleetSettings& settings = context_.settings.fleet;
  const AlertSet& set = definitions();
  ConditionContext conditions{settings.zones.get()};
  const Bytes* tag_history = nullptr;
  if (set.reads_tags()) {
    conditions.tags_row = rows_.latest(lane, {DeviceRowKind::tags, device});
    tag_history = rows_.latest(lane, {DeviceRowKind::tag_history, device});
  }
  const StoreMillis since_tick = std::min(context_.store_now - ticked_at_, alert_tick_gap_max);
  return {set,
          device,
          conditions,
          context_.wall,
          uptime_ + since_tick,
          settings.are_definitions_confirmed,
          tag_history};
}

DeviceState LaneAlerts::load_state(const LaneState& lane, BytesView device) const {
  Result<DeviceState> state = decode_state(rows_.latest(lane, {DeviceRowKind::state, device}));
  if (!state) return {};
  state->fixes = latest_fixes(rows_, lane, device);
  return std::move(*state);
}

WatchDraft LaneAlerts::load(LaneState& lane, BytesView device) const {
  WatchDraft draft{rows_of(lane, device).load_watch()};
  const TextMap<Device>& devices = lanes_[lane.lane()].devices;
  if (const auto known = devices.find(device); known != devices.end()) {
    draft.watch.timers = known->second.timers;
    draft.watch.batch_due = known->second.batch_due;
    if (known->second.is_stored) return draft;
  }
  if (const auto lost_at = time_of_trip_loss(rows_, lane, device, context_.wall))
    end_trips_before(*lost_at, draft.watch, device);
  return draft;
}

Backlog& LaneAlerts::load_backlog(LaneState& lane, BytesView device, WatchDraft& draft) const {
  if (draft.backlog) return *draft.backlog;
  Backlog& backlog = draft.backlog.emplace(rows_of(lane, device).load_backlog());
  const TextMap<Device>& devices = lanes_[lane.lane()].devices;
  if (const auto known = devices.find(device); known != devices.end()) {
    backlog.due = known->second.backlog_due;
    backlog.is_short_wait = known->second.is_short_wait;
  }
  return backlog;
}

void LaneAlerts::drop_backlog(LaneState& lane, BytesView device, WatchDraft& draft,
                              UnitDraft& unit) const {
  Backlog& backlog = load_backlog(lane, device, draft);
  backlog.row = {};
  backlog.due = never_wakes;
  backlog.has_changed_timeline = backlog.has_changed_gaps = true;
  rows_of(lane, device).take_waiting(backlog, unit);
}

void LaneAlerts::erase_backlog(LaneState& lane, BytesView device, MeasurementTimes::Span times,
                               WatchDraft& draft, UnitDraft& unit) const {
  Backlog& backlog = load_backlog(lane, device, draft);
  std::vector<Gap>& gaps = backlog.row.gaps;
  const auto is_erased = [&](const Gap& gap) { return gap_overlaps(gap, times.from, times.to); };
  for (LateSample& each : rows_of(lane, device).take_waiting(backlog, unit)) {
    if (each.at >= times.from && each.at <= times.to) continue;
    if (std::ranges::any_of(
            gaps, [&](const Gap& gap) { return gap.contains(each.at) && is_erased(gap); })) {
      backlog.timeline.left_out.add(each.at);
    } else {
      backlog.waiting.push_back(std::move(each));
    }
  }
  std::erase_if(gaps, is_erased);
  backlog.has_changed_timeline = backlog.has_changed_gaps = true;
}

void LaneAlerts::run_waiting(LaneState& lane, BytesView device, WatchDraft& draft,
                             UnitDraft& unit) {
  Backlog& backlog = load_backlog(lane, device, draft);
  if (backlog.timeline.waiting_rows == 0) return;
  std::vector<LateSample> waiting = rows_of(lane, device).take_waiting(backlog, unit);
  BacklogStep{context_of(lane, device), reading_, draft.watch, backlog}.fill(std::move(waiting));
}

bool LaneAlerts::is_ordinary(LaneState& lane, BytesView device, const SampleNote& sample,
                             const ReplacedValues& replaced) const {
  const WatchRows rows = rows_of(lane, device);
  const WallMillis at = sample.stamp.at;
  const auto may_have_ended = [&](const CompiledDefinition& trip) {
    return trip.silent_ms != 0 && at - std::min(at, replaced.oldest_at) > trip.silent_ms;
  };
  // Only prepare() can find the silence of such a trip.
  if (std::ranges::any_of(definitions().trips(), may_have_ended) &&
      std::ranges::count(rows.load_watch().trips.open, 0, &OpenTrip::heard_at) != 0)
    return false;
  const TimelineRow timeline = rows.load_timeline();
  if (!sample.is_device_time && timeline.usual_ms == 0) return true;
  if (timeline.waiting_rows != 0 || !is_usual_sample(timeline, replaced, at)) return false;
  // The sample after a gap need not have had the values that this one replaces.
  return at + clock_tolerance >= context_.wall ||
         std::ranges::none_of(rows.load_backlog().row.gaps,
                              [at](const Gap& gap) { return gap.contains(at); });
}

void LaneAlerts::prepare(LaneState& lane, BytesView device, const DeviceState& state,
                         const StateLeaves& values, SampleNote& sample, WatchDraft& draft) {
  if (values.empty()) return;
  const ReplacedValues replaced = state.reported.replaced_by(values);
  sample.compare(replaced, context_.wall - std::min(context_.wall, state.updated_at));
  for (OpenTrip& trip : draft.watch.trips.open) {
    const auto* const definition =
        trip.heard_at == 0 ? definitions().find(trip.definition) : nullptr;
    if (definition == nullptr) continue;
    reading_.read(definitions(), state.reported, state.fixes, sample.stamp.at);
    trip.heard_at = latest_heard_at(*definition, trip, reading_, context_.wall);
  }
  BacklogStep{context_of(lane, device), reading_, draft.watch, load_backlog(lane, device, draft)}
      .before_merge(state, values, replaced, sample);
}

void LaneAlerts::observe(const LaneState& lane, BytesView device, const DeviceState& state,
                         const SampleNote& sample, WatchDraft& draft) {
  const WatchContext context = context_of(lane, device);
  reading_.read(context.set, state.reported, state.fixes, sample.stamp.at);
  WatchStep{context, reading_, draft.watch}.on_sample(sample);
  if (draft.backlog) follow_gaps(context, reading_, draft.watch, *draft.backlog);
}

void LaneAlerts::on_logged_report(LaneState& lane, BytesView device, const SampleNote& sample,
                                  UnitDraft& unit) {
  const WatchContext context = context_of(lane, device);
  reading_.read(context.set, *rows_.latest(lane, {DeviceRowKind::state, device}),
                context.set.reads_position() ? latest_fixes(rows_, lane, device) : FixFilter{},
                sample.stamp.at, remember(lane.lane(), device).fix);
  WatchDraft draft = load(lane, device);
  WatchStep{context, reading_, draft.watch}.on_sample(sample);
  if (may_change_gaps(rows_of(lane, device).load_timeline(), draft.watch))
    follow_gaps(context, reading_, draft.watch, load_backlog(lane, device, draft));
  store(lane, device, std::move(draft), unit);
}

void LaneAlerts::on_deferrable_report(LaneState& lane, BytesView device) {
  if (definitions().trips().empty() || has_deferral_mark(rows_, lane, device) ||
      rows_of(lane, device).load_watch().trips.open.empty())
    return;
  UnitDraft unit{context_.units};
  set_deferral_mark(rows_, lane, device, true, unit);
  unit.submit(true);
}

void LaneAlerts::on_tags_changed(LaneState& lane, BytesView device, const DeviceTags& before,
                                 UnitDraft& unit) {
  const AlertSet& set = definitions();
  if (!is_enabled() || !set.reads_tags()) return;
  const DeviceState state = load_state(lane, device);
  const bool has_reported = !state.reported.leaves().empty();
  const DeviceTags earlier = select_tags(before, set.tag_keys());
  const DeviceTags tags =
      select_tags(decode_tags(rows_.latest(lane, {DeviceRowKind::tags, device})), set.tag_keys());
  WatchRows rows = rows_of(lane, device);
  TagHistory history = rows.load_tag_history();
  // The tags that a new device is given also hold for what it has measured before.
  const bool is_new = !has_reported && earlier.tags.empty() && history.empty();
  if (earlier != tags && !is_new) {
    history.add(earlier, tags, context_.wall);
    rows.store(history, unit);
  }
  if (!has_reported) return;
  const WallMillis newest = newest_time(state.reported.leaves(), context_.wall + clock_tolerance);
  WatchDraft draft = load(lane, device);
  run_waiting(lane, device, draft, unit);
  observe(lane, device, state, {{std::max(context_.wall, newest)}, SampleNote::Kind::tags}, draft);
  store(lane, device, std::move(draft), unit);
}

void LaneAlerts::store(LaneState& lane, BytesView device, WatchDraft draft, UnitDraft& unit) {
  WatchRows rows = rows_of(lane, device);
  if (!draft.watch.coverage.empty()) load_backlog(lane, device, draft);
  if (draft.backlog) {
    std::vector<LateSample> overflow;
    const bool is_full = rows.is_full(*draft.backlog);
    if (is_full) overflow = rows.take_waiting(*draft.backlog, unit);
    BacklogStep step{context_of(lane, device), reading_, draft.watch, *draft.backlog};
    step.keep_opened();
    if (is_full) step.fill(std::move(overflow));
    rows.store(*draft.backlog, unit);
  }
  // An event that was committed without its change would be produced again.
  NARU_INVARIANT(draft.watch.events.empty() || draft.watch.has_changed_alerts);
  rows.store(draft.watch, unit);
  if (!draft.watch.events.empty() && draft.watch.trips.open.empty())
    set_deferral_mark(rows_, lane, device, false, unit);
  repeat_present_states(definitions(), device, draft.watch);
  for (const AlertEvent& event : draft.watch.events) emit(lane, event, event.device, unit);
  if (!is_enabled()) return;
  // The first definition can be deleted again before a tick has seen it. The lane needs a scan
  // then.
  auto& scanned_for = lanes_[lane.lane()].scanned_for;
  if (scanned_for != context_.settings.fleet.alerts) {
    scanned_for.reset();
    idle_for_.reset();
  }
  Device& known = remember(lane.lane(), device);
  if (draft.backlog) {
    known.backlog_due = draft.backlog->due;
    known.is_short_wait = draft.backlog->is_short_wait;
  }
  wake_by(lane.lane(), device, known, std::min(draft.watch.next_wake(), known.backlog_due));
  known.timers = std::move(draft.watch.timers);
  known.batch_due = draft.watch.batch_due;
  known.is_stored = true;
}

// The record is appended even if streams take no more messages, because the state has changed.
void LaneAlerts::emit(LaneState& lane, const AlertEvent& event, BytesView sender, UnitDraft& unit) {
  const FleetSettings& settings = context_.settings.fleet;
  const bool is_trip = event.kind == AlertEvent::Kind::trip;
  const Bytes topic = event_topic(is_trip ? "trips" : "alerts", event.device + '/' + event.name);
  const storage::MessageRef message = make_device_event(
      publisher_, sender, topic, event.json, {0, 0, context_.wall}, event.measured.as_property());
  const Bytes& stream = is_trip ? settings.streams.trips : settings.streams.alerts;
  if (!stream.empty()) streams_.append_event(lane, stream, message, unit);
  unit.make_urgent();
  if (is_trip || event.is_late || !mqtt::valid_utf8(topic)) return;
  if (context_.settings.cluster.can_publish() && !publisher_.is_wanted(topic)) return;
  // Outboxes of this kind keep their order when one has to be retried.
  outboxes_.owe(lane, {storage::OutboxKind::inbound, event.device, 0, 0, true, 0}, message, unit);
}

void LaneAlerts::on_state_deleted(LaneState& lane, BytesView device, UnitDraft& unit) {
  WatchDraft draft = load(lane, device);
  close_watch(draft.watch, device, context_.wall);
  drop_backlog(lane, device, draft, unit);
  TimelineRow& timeline = load_backlog(lane, device, draft).timeline;
  timeline = {0, 0, {}, timeline.erased};
  rows_of(lane, device).store(TagHistory{}, unit);
  store(lane, device, std::move(draft), unit);
  forget(lane.lane(), device);
}

// The records have no key and no sender, so the erasure of the device's records spares them.
void LaneAlerts::on_device_erased(LaneState& lane, BytesView device, UnitDraft& unit) {
  const DeviceWatch watch = load(lane, device).watch;
  for (const OpenAlert& alert : watch.alerts.open)
    emit(lane, forced_clear_event(alert, device, context_.wall, "device_erased"), {}, unit);
}

void LaneAlerts::on_row_settled(LaneState& lane, DeviceRowName name, bool has_failed) {
  const bool is_state = name.kind == DeviceRowKind::state && is_enabled();
  if (has_failed && follows_reports(name.kind) && (is_state || name.kind != DeviceRowKind::state)) {
    Device& known = remember(lane.lane(), name.device());
    known.fix = {};
    known.is_stored = false;
    known.backlog_due = never_wakes;
    wake_by(lane.lane(), name.device(), known, uptime_ + retry_after);
  } else if (is_state && rows_.latest(lane, name) == nullptr) {
    forget(lane.lane(), name.id);
  }
}

// ---- timers ------------------------------------------------------------------------------------

LaneAlerts::Device& LaneAlerts::remember(LaneId lane, BytesView device) {
  TextMap<Device>& devices = lanes_[lane].devices;
  const auto known = devices.find(device);
  return known != devices.end() ? known->second : devices[Bytes{device}];
}

void LaneAlerts::forget(LaneId lane, BytesView device) {
  const auto known = lanes_[lane].devices.find(device);
  if (known == lanes_[lane].devices.end()) return;
  lanes_[lane].wakes.erase({known->second.wake, known->first});
  lanes_[lane].devices.erase(known);
  NARU_INVARIANT(lanes_[lane].wakes.size() <= lanes_[lane].devices.size());
}

void LaneAlerts::wake_by(LaneId lane, BytesView id, Device& device, UptimeMillis time) {
  if (time >= device.wake) return;
  idle_for_.reset();
  lanes_[lane].wakes.erase({std::exchange(device.wake, time), Bytes{id}});
  lanes_[lane].wakes.emplace(time, id);
  NARU_INVARIANT(lanes_[lane].wakes.size() <= lanes_[lane].devices.size());  // One for each device.
}

void LaneAlerts::wake_all(const LaneState& lane) {
  const DeviceTable& table = lane.devices();
  if (definitions().has_silence()) {
    for (const auto& [id, device] : table.devices()) {
      if (!device.state.empty()) remember(lane.lane(), id);
    }
  }
  using enum DeviceRowKind;
  for (const DeviceRowKind kind : {alerts, trips, alert_state, trip_state, gaps, tag_history}) {
    for (const auto& [id, row] : table.rows_of(kind)) remember(lane.lane(), id);
  }
  // These include the devices whose first rows are not committed yet.
  for (auto& [id, device] : lanes_[lane.lane()].devices) wake_by(lane.lane(), id, device, uptime_);
}

std::size_t LaneAlerts::wake(LaneState& lane, BytesView device) {
  const UptimeMillis woken_for = std::exchange(remember(lane.lane(), device).wake, never_wakes);
  NARU_INVARIANT(woken_for <= uptime_);
  const DeviceState state = load_state(lane, device);
  WatchDraft draft = load(lane, device);
  Backlog& backlog = load_backlog(lane, device, draft);
  UnitDraft unit{context_.units};
  std::vector<LateSample> waiting;
  const bool is_due = backlog.due <= uptime_ &&
                      !extend_wait(backlog, rows_of(lane, device).load_waiting(backlog), uptime_);
  if (!is_enabled()) {
    if (!backlog.row.empty()) drop_backlog(lane, device, draft, unit);
    rows_of(lane, device).store(TagHistory{}, unit);
  } else if (is_due) {
    waiting = rows_of(lane, device).take_waiting(backlog, unit);
  }
  const std::size_t cost = 1 + waiting.size();
  const WatchContext context = context_of(lane, device);
  // The late samples come first, because they can move the stop that a timer is about to end.
  BacklogStep step{context, reading_, draft.watch, backlog};
  if (is_due && is_enabled()) {
    step.fill(std::move(waiting));
  } else {
    step.resume();
  }
  const bool has_nothing =
      state.reported.leaves().empty() && draft.watch.alerts.empty() && draft.watch.trips.empty();
  if (!has_nothing) {
    reading_.read(context.set, state.reported, state.fixes, context_.wall);
    WatchStep{context, reading_, draft.watch}.on_time();
  }
  // A time that has passed would make tick() wake this device again and again.
  NARU_INVARIANT(!is_enabled() || has_nothing ||
                 std::min(draft.watch.next_wake(), backlog.due) > uptime_);
  const bool is_needed = is_enabled() && (!has_nothing || backlog.due != never_wakes);
  store(lane, device, std::move(draft), unit);
  if (!is_needed) forget(lane.lane(), device);
  unit.submit(false);
  return cost;
}

void LaneAlerts::tick() {
  const ShardSettings& settings = context_.settings;
  const StoreMillis gap = context_.store_now - std::exchange(ticked_at_, context_.store_now);
  const bool takes_reports = context_.room.sessions && context_.room.streams &&
                             settings.cluster.can_publish() && settings.fleet.devices_per_lane != 0;
  if (takes_reports)
    uptime_ += std::min(
        gap, alert_tick_gap_max + static_cast<StoreMillis>(settings.idle_sweep / Millis{1}));
  if (!context_.room.sessions || !settings.fleet.are_definitions_confirmed) return;
  if (std::exchange(idle_for_, settings.fleet.alerts) == settings.fleet.alerts) return;
  std::size_t woken = 0;
  for (std::size_t i = 0; i < cluster::lane_count && woken < alert_wakes_per_tick; ++i) {
    const LaneId id =
        std::exchange(next_lane_, static_cast<LaneId>((next_lane_ + 1U) % cluster::lane_count));
    if (!context_.lanes[id]) continue;
    // A lane of another leader comes through begin(), but these can return without it.
    if (context_.closed.test(id) || settings.leader_of(id) == nowhere) idle_for_.reset();
    if (!context_.decides(id)) continue;
    Lane& lane = lanes_[id];
    if (!lane.wakes.empty()) idle_for_.reset();
    if (lane.scanned_for != settings.fleet.alerts) {
      lane.scanned_for = settings.fleet.alerts;
      wake_all(context_.led(id));
    }
    while (woken < alert_wakes_per_tick && !lane.wakes.empty() &&
           lane.wakes.begin()->first <= uptime_) {
      const auto taken = lane.wakes.extract(lane.wakes.begin());
      woken += wake(context_.led(id), taken.value().second);
    }
  }
}

// ---- the API -----------------------------------------------------------------------------------

bool LaneAlerts::acknowledge(BytesView device, BytesView alert, BytesView by,
                             std::uint64_t request) {
  context_.notify(&DeviceEvents::flush);
  LaneState& lane = context_.led(cluster::lane_of(device));
  WatchDraft draft = load(lane, device);
  DeviceWatch& watch = draft.watch;
  const auto open = std::ranges::find(watch.alerts.open, alert, &OpenAlert::name);
  const bool is_open = open != watch.alerts.open.end();
  if (!is_open || !context_.room.sessions) {
    context_.output.answered.push_back({request, is_open});
    return is_open;
  }
  if (open->acknowledged_at == 0) {
    open->acknowledged_at = context_.wall;
    open->acknowledged_by = by;
  }
  watch.has_changed_alerts = true;  // Also for a repeat: the first write may still fail.
  UnitDraft unit{context_.units};
  store(lane, device, std::move(draft), unit);
  unit.request(request);
  unit.submit(true);
  return true;
}

Bytes LaneAlerts::end_trip(BytesView device, BytesView trip, std::uint64_t request) {
  context_.notify(&DeviceEvents::flush);
  LaneState& lane = context_.led(cluster::lane_of(device));
  if (!context_.room.sessions) {
    context_.output.answered.push_back({request, true});
    return {};
  }
  WatchDraft draft = load(lane, device);
  UnitDraft unit{context_.units};
  run_waiting(lane, device, draft, unit);
  Bytes record;
  if (draft.watch.find_trip(trip) != nullptr) {
    broker::end_trip(draft.watch, trip, device, TripEnd::requested, false);
    record = draft.watch.events.back().json;
  }
  store(lane, device, std::move(draft), unit);
  if (unit.empty()) {
    context_.output.answered.push_back({request, false});
    return record;
  }
  unit.request(request);
  unit.submit(true);
  return record;
}

LaneAlerts::Erased LaneAlerts::erase_between(LaneState& lane, BytesView device, WallMillis from,
                                             WallMillis to, UnitDraft& unit) {
  WatchDraft draft = load(lane, device);
  DeviceWatch& watch = draft.watch;
  if (rows_.latest(lane, {DeviceRowKind::state, device}) != nullptr)
    erase_backlog(lane, device, {from, to}, draft, unit);
  erase_places(watch, load_state(lane, device).position(context_.wall), from, to);
  const auto overlaps = [&](const OpenTrip& trip) {
    return trip.started_at <= to && from <= context_.wall;
  };
  for (const OpenTrip& trip : watch.trips.open) {
    if (overlaps(trip)) watch.cancel(trip.definition);
  }
  Erased erased{0, std::erase_if(watch.trips.open, overlaps)};
  for (OpenTrip& trip : watch.trips.open) {
    if (!trip.measured.overlaps(from, to)) continue;
    if (trip.distance_mm == 0 || (trip.last && trip.last->at <= to)) trip.last.reset();
    trip.start.reset();
    trip.measured = {};
    ++erased.trips;
  }
  // Values that were stored below format 4 count as measured from `since` to `until`.
  const auto erase_values = [&](auto& entry, WallMillis since, WallMillis until) {
    const bool is_covered =
        entry.measured.empty() ? until >= from && since <= to : entry.measured.overlaps(from, to);
    if (!is_covered || entry.values == "{}") return false;
    entry.values = "{}";
    entry.measured = {};
    return true;
  };
  for (OpenAlert& alert : watch.alerts.open) {
    const CompiledDefinition* const definition = definitions().find(alert.definition);
    const std::uint64_t delay =
        definition != nullptr ? definition->for_ms + definition->silent_ms : 0;
    if (erase_values(alert, alert.raised_at - std::min(delay, alert.raised_at), alert.raised_at))
      ++erased.alerts;
  }
  for (PendingCondition& each : watch.alerts.pending) erase_values(each, each.since, each.since);
  watch.has_changed_alerts = watch.has_changed_trips = true;
  store(lane, device, std::move(draft), unit);
  return erased;
}

}  // namespace naru::broker
