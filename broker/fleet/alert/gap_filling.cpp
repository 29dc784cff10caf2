// broker/fleet/alert/gap_filling.cpp
#include "broker/fleet/alert/gap_filling.hpp"

#include <utility>

#include "broker/fleet/alert/alert_step.hpp"
#include "broker/fleet/alert/open_trip.hpp"
#include "broker/fleet/alert/watch_step.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t late_event_bytes_max = std::size_t{1} << 20;

std::uint64_t less_or_zero(std::uint64_t whole, std::uint64_t part) {
  return whole - std::min(whole, part);
}

bool is_undecided(const Gap& gap, const Bytes& alert) {
  return std::ranges::count(gap.undecided, alert) != 0;
}

// A null result ends no episode, so a first result that is true continues one from within the gap.
// A visit can be that of another feature.
void note_first_result(Gap& gap, const CompiledDefinition& alert, DeviceWatch& live) {
  std::erase(gap.undecided, alert.name);
  if (alert.each_feature) return;
  if (const PendingCondition* const pending = live.find_pending(alert.id))
    gap.resumed.push_back({alert.name, gap.to, pending->since});
  if (std::ranges::count(live.alerts.open, alert.name, &OpenAlert::name) != 0)
    gap.open_alerts.push_back(alert.name);
}

// Returns true if the gap has changed. `is_new` is set for the sample that has opened the gap.
bool follow_undecided(const WatchContext& context, const StateReading& reading, DeviceWatch& live,
                      Gap& gap, bool is_new) {
  bool has_changed = false;
  for (const std::uint64_t id : gap.definitions) {
    const CompiledDefinition* const alert = context.set.find(id);
    if (alert == nullptr || alert->is_trip) continue;
    const bool was_null = is_undecided(gap, alert->name);
    if (!was_null && !is_new) continue;
    DefinitionStep step{context, reading, live, nullptr};
    step.select(*alert);
    const bool is_null = !step.test(alert->on) && step.test(alert->off) != true;
    if (is_null == was_null) continue;
    if (is_null) {
      gap.undecided.push_back(alert->name);
    } else {
      note_first_result(gap, *alert, live);
    }
    has_changed = true;
  }
  return has_changed;
}

void copy_alert(std::uint64_t definition, const AlertState& from, AlertState& to) {
  const auto is_own = [&](const auto& each) { return each.definition == definition; };
  std::erase_if(to.open, is_own);
  std::erase_if(to.visits, is_own);
  std::ranges::copy_if(from.open, std::back_inserter(to.open), is_own);
  std::ranges::copy_if(from.visits, std::back_inserter(to.visits), is_own);
  std::ranges::sort(to.open, {}, &OpenAlert::name);
}

// Returns true if the gap has changed.
bool note_crossing(Gap& gap, const OpenTrip& trip) {
  if (!trip.last || trip.last->at < gap.to ||
      std::ranges::count(gap.definitions, trip.definition) == 0 ||
      std::ranges::count(gap.crossings, trip.name, &GapCrossing::trip) != 0)
    return false;
  gap.crossings.push_back({trip.name, *trip.last});
  return true;
}

void take_distances(OpenTrip& trip, const OpenTrip& counted) {
  trip.distance_mm = less_or_zero(trip.distance_mm, counted.distance_mm);
  trip.odometer_mm = less_or_zero(trip.odometer_mm, counted.odometer_mm);
  trip.unread_mm = std::min(trip.unread_mm, trip.distance_mm);
}

// The sample after a gap can lack a fix or the odometer. The live trip then measures from values
// before the gap. These two make it measure from the late run's last values instead.
void measure_from_place(OpenTrip& trip, const GeoPosition& from, const GeoPosition& late,
                        const Gap& gap) {
  if (trip.last && trip.last->at <= late.at) {
    trip.last = late;
    trip.distance_mm = 0;
  } else {
    const auto crossing = std::ranges::find(gap.crossings, trip.name, &GapCrossing::trip);
    const GeoPoint next = (crossing != gap.crossings.end() ? crossing->fix : late).point();
    const auto mm_from = [next](const GeoPosition& place) {
      return static_cast<std::uint64_t>(std::llround(1000 * metres_between(place.point(), next)));
    };
    trip.distance_mm = less_or_zero(trip.distance_mm + mm_from(late), mm_from(from));
  }
  trip.unread_mm = std::min(trip.unread_mm, trip.distance_mm);
}

void measure_from_reading(OpenTrip& trip, const std::optional<OdometerReading>& late,
                          const std::optional<GeoPosition>& late_fix) {
  if (!trip.odometer || !late) return;
  if (trip.odometer->at < late->at) {
    trip.odometer = late;
    trip.odd_odometer.reset();
    if (is_read_after(late_fix, late->at)) trip.unread_mm = 0;
  }
  if (trip.odometer->mm >= late->mm)
    trip.odometer_mm = std::min(trip.odometer_mm, trip.odometer->mm - late->mm);
}

void start_at_parking(OpenTrip& trip, const Parking& late, const Gap& gap) {
  trip.counted_from = std::max(trip.counted_from, late.seen_at);
  measure_from_reading(trip, late.odometer, late.place);
  if (!trip.start || !late.place || trip.start->at >= late.place->at) return;
  trip.measured = {};
  trip.measured.add(late.place->at);
  measure_from_place(trip, *trip.start, *late.place, gap);
  trip.start = late.place;
}

void update_parking(Parking& live, const Parking& late) {
  const auto time_of = [](const auto& value) { return value ? value->at : 0; };
  live.seen_at = std::max(live.seen_at, late.seen_at);
  if (time_of(live.odometer) < std::max(time_of(late.odometer), time_of(late.place)))
    live.odometer = late.odometer;
  if (time_of(live.place) >= time_of(late.place)) return;
  live.place = late.place;
  live.was_cut = late.was_cut;
}

// Without a speed, the live trip has taken the step across the gap for movement, so it can lack the
// stop that the late samples show.
void join_stop(const WatchContext& context, DeviceWatch& live, const OpenTrip& trip,
               const PendingCondition& late_stop, const Gap& gap) {
  const WallMillis gap_end = last_signal_at(gap);
  const bool has_stood =
      trip.last && trip.last->at >= gap.to && !trip.has_moved && trip.heard_at <= gap_end;
  const CompiledDefinition* const definition = context.set.find(trip.definition);
  if (PendingCondition* const stop = live.find_pending(trip.definition)) {
    if (has_stood || stop->since <= gap_end) stop->since = late_stop.since;
  } else if (has_stood && definition != nullptr) {
    live.alerts.pending.emplace_back(late_stop).definition = trip.definition;
    live.stop_timer(trip.definition);
    live.run_timer(trip.definition, definition->for_ms, context.uptime);
  }
}

}  // namespace

WallMillis last_signal_at(const Gap& gap) {
  return std::max(gap.to, newest_time(gap.last_sample, UINT64_MAX));
}

WallMillis episode_resumes_by(const Gap& gap, BytesView alert) {
  const auto resumed = std::ranges::find(gap.resumed, alert, &WatchSpan::name);
  return std::max(last_signal_at(gap), resumed != gap.resumed.end() ? resumed->to : 0);
}

void follow_gaps(const WatchContext& context, const StateReading& reading, DeviceWatch& live,
                 Backlog& backlog) {
  for (std::vector<Gap>* const gaps : {&backlog.opened, &backlog.row.gaps}) {
    for (Gap& gap : *gaps) {
      for (const OpenTrip& trip : live.trips.open) {
        if (note_crossing(gap, trip)) backlog.has_changed_gaps = true;
      }
      if (follow_undecided(context, reading, live, gap, gaps == &backlog.opened))
        backlog.has_changed_gaps = true;
    }
  }
}

void share_decided_alerts(const AlertSet& set, const DeviceWatch& live, const Gap& filled,
                          std::vector<Gap>& gaps) {
  for (const CompiledDefinition& alert : set.alerts()) {
    if (filled.reached != filled.to || !is_undecided(filled, alert.name)) continue;
    for (Gap& gap : gaps) {
      if (gap.to < filled.to) std::erase(gap.undecided, alert.name);
      if (gap.to <= filled.to || !is_undecided(gap, alert.name)) continue;
      copy_alert(alert.id, live.alerts, gap.alerts);
      std::erase(gap.open_alerts, alert.name);
      if (std::ranges::count(live.alerts.open, alert.name, &OpenAlert::name) != 0)
        gap.open_alerts.push_back(alert.name);
    }
  }
}

GapFilling::GapFilling(const WatchContext& context, StateReading& reading, DeviceWatch& live,
                       Gap& gap)
    : context_(context), reading_(reading), live_(live), gap_(gap) {
  context_.late_for = &gap.definitions;
  run_.state.reported = std::move(gap.values);
  run_.state.fixes = std::move(gap.fixes);
  run_.watch = {std::move(gap.alerts), std::move(gap.trips)};
  const auto is_lost = [this](std::uint64_t definition) {
    const CompiledDefinition* const found = context_.set.find(definition);
    return found == nullptr ||
           (found->is_trip && std::ranges::count(gap_.sealed, found->name) != 0);
  };
  // A late trip that waits is recorded as it is, unless a live trip has counted across its way.
  for (const std::uint64_t definition : gap.definitions) {
    const auto late = std::ranges::find(run_.watch.trips.open, definition, &OpenTrip::definition);
    if (late == run_.watch.trips.open.end() || !is_lost(definition)) continue;
    const OpenTrip* const joined = find_joined(late->name);
    if (joined == nullptr || joined->started_at >= gap.to) {
      end_trip(run_.watch, late->name, context_.device, TripEnd::silence, true);
    } else if (joined->started_at != late->started_at) {
      run_.watch.coverage.unseen.push_back({late->name, late->started_at, gap.reached});
    }
  }
  is_whole_ = std::erase_if(gap.definitions, is_lost) == 0;
  std::erase_if(run_.watch.trips.open, [&](const OpenTrip& each) {
    return std::ranges::count(gap.definitions, each.definition) == 0;
  });
}

void GapFilling::step(Run& run, const StateLeaves& values, WallMillis at) {
  StateUpdate update;
  update.reported = values;
  update.evidence = {at, TimeSource::device_clock};
  SampleNote note{.stamp = {at}, .is_device_time = true};
  note.compare(run.state.reported.replaced_by(values), 0);
  run.state.merge(update, at, StateSection::Order::wins_ties);
  reading_.read(context_.set, run.state.reported, run.state.fixes, at);
  WatchStep{context_, reading_, run.watch}.on_sample(note);
}

bool GapFilling::add(const LateSample& sample) {
  NARU_INVARIANT(sample.at >= gap_.reached && sample.at < gap_.to);
  if (live_.event_bytes > late_event_bytes_max || run_.state.is_too_large()) return false;
  step(run_, sample.values, sample.at);
  gap_.reached = sample.at;
  take_events();
  return is_whole_;
}

void GapFilling::take_events() {
  for (AlertEvent& event : std::exchange(run_.watch.events, {})) {
    if (event.kind != AlertEvent::Kind::trip) {
      pair_alert_event(std::move(event));
      continue;
    }
    OpenTrip* const joined = find_joined(event.name);
    if (joined != nullptr && joined->started_at == event.started_at) split(*joined);
    live_.add_event(std::move(event));
  }
}

GapFilling::Outcome GapFilling::finish(bool is_final) {
  // A tracker reports less often once the car stands.
  const auto is_parked = [this](const OpenTrip& trip) {
    return run_.watch.find_pending(trip.definition) != nullptr && find_joined(trip.name) == nullptr;
  };
  const std::vector<OpenTrip>& trips = run_.watch.trips.open;
  const bool has_parked = !trips.empty() && std::ranges::all_of(trips, is_parked);
  const bool is_complete = gap_.reached + (has_parked ? gap_step_ms_max : gap_.step_ms) >= gap_.to;
  if (is_final || is_complete) {
    step(run_, gap_.last_sample, gap_.to);
    take_events();
    close_alerts();
    close_trips();
    Outcome outcome{run_.watch.coverage, move_parking(run_.watch, is_complete)};
    gap_.reached = gap_.to;
    return outcome;
  }
  // The upload may have broken off, or the tracker may have slept for the rest of the gap.
  end_lasted_stops();
  Run whole = run_;
  step(whole, gap_.last_sample, gap_.to);
  gap_.is_filling =
      !gap_.held.empty() || !run_.watch.alerts.pending.empty() || !run_.watch.trips.open.empty();
  for (const OpenTrip& trip : whole.watch.trips.open) {
    const auto has_ended = [&](const AlertEvent& each) {
      return each.kind == AlertEvent::Kind::trip && each.name == trip.name;
    };
    const OpenTrip* const joined = find_joined(trip.name);
    const bool begins_after = joined != nullptr && joined->started_at >= gap_.to;
    if (begins_after || std::ranges::none_of(whole.watch.events, has_ended))
      join(trip, whole.watch);
  }
  Outcome outcome{run_.watch.coverage, move_parking(whole.watch, false)};
  outcome.coverage.unseen = std::move(whole.watch.coverage.unseen);
  for (const OpenTrip& trip : trips) {
    const OpenTrip* const joined = find_joined(trip.name);
    if (joined == nullptr || joined->started_at != trip.started_at)
      outcome.coverage.trips.push_back(
          {{trip.name, trip.counted_from, gap_.reached}, trip.started_at});
  }
  gap_.values = std::move(run_.state.reported);
  gap_.fixes = std::move(run_.state.fixes);
  gap_.alerts = std::move(run_.watch.alerts);
  gap_.trips = std::move(run_.watch.trips);
  return outcome;
}

// ---- alerts ------------------------------------------------------------------------------------

void GapFilling::pair_alert_event(AlertEvent event) {
  const auto first = std::ranges::find(gap_.held, event.name, &AlertEvent::name);
  const auto alert =
      std::ranges::find(context_.set.alerts(), event.name, &CompiledDefinition::name);
  NARU_INVARIANT(alert != context_.set.alerts().end() && event.is_late);
  if (live_.last_change_at(alert->id) < event.at) live_.note_change(alert->id, {event.at});
  if (first == gap_.held.end()) return gap_.held.push_back(std::move(event));
  if (!first->json.empty()) {
    live_.add_event(std::move(*first));
    live_.add_event(std::move(event));
  }
  gap_.held.erase(first);
}

bool GapFilling::join_pending(const AlertEvent& raised) {
  const std::vector<CompiledDefinition>& alerts = context_.set.alerts();
  const auto alert = std::ranges::find(alerts, raised.name, &CompiledDefinition::name);
  if (alert == alerts.end()) return false;
  PendingCondition* const pending = live_.find_pending(alert->id);
  if (pending == nullptr || pending->since > episode_resumes_by(gap_, raised.name)) return false;
  pending->is_unknown = false;
  pending->suspended_ms = 0;
  pending->since = less_or_zero(raised.at, alert->for_ms);
  live_.has_changed_alerts = true;
  return true;
}

bool GapFilling::adopt(const AlertEvent& change) {
  const std::vector<CompiledDefinition>& alerts = context_.set.alerts();
  const auto alert = std::ranges::find(alerts, change.name, &CompiledDefinition::name);
  const bool is_open = std::ranges::count(live_.alerts.open, change.name, &OpenAlert::name) != 0;
  if (alert == alerts.end() || std::ranges::count(gap_.definitions, alert->id) == 0 ||
      !is_undecided(gap_, change.name) || is_open == (change.kind == AlertEvent::Kind::raised))
    return false;
  copy_alert(alert->id, run_.watch.alerts, live_.alerts);
  live_.cancel(alert->id);
  live_.add_event(change);
  live_.events.back().is_late = false;  // Subscribers follow the present state, so they get it.
  return true;
}

void GapFilling::close_alerts() {
  using enum AlertEvent::Kind;
  for (AlertEvent& event : std::exchange(gap_.held, {})) {
    const bool is_open_live = std::ranges::count(gap_.open_alerts, event.name) != 0;
    if (event.at >= gap_.to) continue;
    if (is_open_live == (event.kind == raised)) {
      // The live watch has recorded this change, with a later time.
      run_.watch.coverage.left_out.push_back(event.at);
      continue;
    }
    if (adopt(event) || (event.kind == raised && join_pending(event))) continue;
    AlertEvent reverse = forced_alert_event(
        event.name, event.device, is_open_live ? raised : cleared, gap_.to, "gap_ended", true);
    live_.add_event(std::move(event));
    live_.add_event(std::move(reverse));
  }
}

// ---- trips -------------------------------------------------------------------------------------

OpenTrip* GapFilling::find_joined(BytesView name) {
  const auto found = std::ranges::find(gap_.joined.open, name, &OpenTrip::name);
  return found != gap_.joined.open.end() ? &*found : nullptr;
}

OpenTrip* GapFilling::find_live(const OpenTrip& joined) {
  OpenTrip* const trip = live_.find_trip(joined.name);
  return trip != nullptr && trip->started_at == joined.started_at ? trip : nullptr;
}

bool GapFilling::join(const OpenTrip& late, DeviceWatch& late_watch) {
  OpenTrip* const joined = find_joined(late.name);
  OpenTrip* const trip = joined != nullptr ? find_live(*joined) : nullptr;
  if (trip == nullptr) return false;
  if (late.started_at > gap_.to) return true;  // A tag has begun it.
  take_distances(*trip, *joined);
  // A trip that has moved its start, as after a ferry, has not counted the way to it.
  const bool has_moved_start = trip->start != joined->start;
  if (!has_moved_start && joined->last && late.last && joined->last->at < late.last->at)
    measure_from_place(*trip, *joined->last, *late.last, gap_);
  if (trip->odometer && trip->odometer->at < gap_.to && trip->unread_mm == trip->distance_mm)
    trip->unread_mm += late.unread_mm;
  measure_from_reading(*trip, late.odometer, late.last);
  trip->distance_mm += late.distance_mm;
  trip->odometer_mm += late.odometer_mm;
  replace_top_speed(*trip, gap_.to, late.top_speed);
  for (SpeedAfterGap& each : trip->speeds) {
    const auto same = std::ranges::find(late.speeds, each.gap_end, &SpeedAfterGap::gap_end);
    if (same != late.speeds.end()) raise_speed(each.top_speed, same->top_speed);
  }
  trip->counted_from = late.counted_from;
  trip->started_at = late.started_at;
  if (late.start) {
    trip->start = late.start;
    trip->measured = late.measured;
    if (!trip->last) trip->last = late.last;
  }
  if (const PendingCondition* const late_stop = late_watch.find_pending(late.definition))
    join_stop(context_, live_, *trip, *late_stop, gap_);
  *joined = late;
  if (has_moved_start && joined->last) joined->last->at = gap_.to;
  live_.has_changed_alerts = live_.has_changed_trips = true;
  return true;
}

void GapFilling::split(OpenTrip& joined) {
  OpenTrip* const trip = find_live(joined);
  if (trip == nullptr) return;
  live_.has_changed_trips = true;
  const PendingCondition* const stop = live_.find_pending(trip->definition);
  if (stop != nullptr &&
      stop->since <= last_signal_at(gap_)) {  // The device has not moved since the gap.
    const Bytes name = trip->name;
    live_.cancel(trip->definition);
    live_.parking(name) = parking_after(*trip, false);
    for (TripState* const state : {&live_.trips, &gap_.joined})
      std::erase_if(state->open, [&](const OpenTrip& each) { return each.name == name; });
    return;
  }
  take_distances(*trip, joined);
  trip->started_at = joined.started_at = gap_.to;
  trip->start = joined.start = joined.last;
  trip->counted_from = gap_.reached;
  joined.top_speed.clear();
  replace_top_speed(*trip, gap_.to, {});
  trip->measured = {};
  joined.distance_mm = joined.odometer_mm = 0;
}

void GapFilling::end_lasted_stops() {
  std::vector<std::uint64_t> stopped;
  for (const OpenTrip& trip : run_.watch.trips.open) {
    if (run_.watch.find_pending(trip.definition) != nullptr) stopped.push_back(trip.definition);
  }
  WatchContext context = context_;
  context.late_for = &stopped;
  reading_.read(context.set, run_.state.reported, run_.state.fixes, gap_.to);
  WatchStep{context, reading_, run_.watch}.on_pause(gap_.to);
  take_events();
}

void GapFilling::close_trips() {
  DeviceWatch& watch = run_.watch;
  for (std::size_t left = watch.trips.open.size(); left != 0; --left) {
    const OpenTrip& trip = watch.trips.open[left - 1];
    if (join(trip, watch) || trip.started_at >= gap_.to) continue;
    const bool has_stopped = watch.find_pending(trip.definition) != nullptr;
    end_trip(watch, trip.name, context_.device, has_stopped ? TripEnd::stopped : TripEnd::silence,
             true);
  }
  take_events();
}

std::vector<GapFilling::Progress> GapFilling::move_parking(DeviceWatch& late_watch,
                                                           bool is_complete) {
  std::vector<Progress> progress;
  for (const CompiledDefinition& definition : context_.set.trips()) {
    if (std::ranges::count(gap_.definitions, definition.id) == 0) continue;
    const OpenTrip* const late = late_watch.find_trip(definition.name);
    const Parking parking =
        late != nullptr ? parking_after(*late, true) : late_watch.parking(definition.name);
    OpenTrip* const trip = live_.find_trip(definition.name);
    const auto& place = trip != nullptr ? trip->start : live_.parking(definition.name).place;
    const bool is_there = place && !has_left(parking, {0, true, place->point(), 0, {}, {}});
    progress.push_back({definition.name, std::min(parking.seen_at, gap_.reached),
                        is_complete || parking.seen_at >= gap_.to || is_there});
    if (trip == nullptr) {
      update_parking(live_.parking(definition.name), parking);
    } else if (trip->started_at > gap_.to || (trip->started_at == gap_.to && late == nullptr)) {
      start_at_parking(*trip, parking, gap_);
    }
    live_.has_changed_trips = true;
  }
  return progress;
}

}  // namespace naru::broker
