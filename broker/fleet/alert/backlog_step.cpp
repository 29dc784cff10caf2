// broker/fleet/alert/backlog_step.cpp
#include "broker/fleet/alert/backlog_step.hpp"

#include <map>
#include <utility>

#include "broker/fleet/alert/alert_step.hpp"
#include "broker/fleet/alert/gap_filling.hpp"
#include "broker/fleet/alert/open_trip.hpp"
#include "broker/fleet/alert/watch_step.hpp"
#include "broker/fleet/device/signal_spread.hpp"
#include "storage/base/archive.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t gap_bytes_max = 8'192;
constexpr WallMillis gap_age_max = 604'800'000;
// How long an upload must pause before its samples run: if they fill their gap, and if they do not.
constexpr std::uint64_t wait_ms_if_whole = 5'000, wait_ms_for_more = 30'000;
constexpr std::uint64_t wait_ms_for_rest = 3'600'000;  // Of an upload that has broken off.

bool is_read_by(const AlertSet& set, const std::vector<std::uint64_t>& definitions,
                BytesView path) {
  return std::ranges::any_of(definitions, [&](std::uint64_t id) {
    const CompiledDefinition* const each = set.find(id);
    return each != nullptr && (set.is_input(*each, path) ||
                               (each->is_trip && position_field(path) != PositionField::none));
  });
}

StateLeaves values_read_by(const AlertSet& set, const std::vector<std::uint64_t>& definitions,
                           StateLeaves values) {
  std::erase_if(values,
                [&](const StateLeaf& each) { return !is_read_by(set, definitions, each.path); });
  return values;
}

WallMillis newest_input_time(const WatchContext& context, const CompiledDefinition& definition,
                             const StateSection& reported) {
  WallMillis newest = 0;
  for (const StateLeaves* const list : {&reported.leaves(), &reported.removals()}) {
    for (const StateLeaf& leaf : *list) {
      if (leaf.at > newest && leaf.at <= context.wall + clock_tolerance &&
          context.set.is_input(definition, leaf.path))
        newest = leaf.at;
    }
  }
  return newest;
}

bool has_input_of(const AlertSet& set, const CompiledDefinition& definition,
                  const StateLeaves& values) {
  return std::ranges::any_of(
      values, [&](const StateLeaf& leaf) { return set.is_input(definition, leaf.path); });
}

// Returns the time of the coordinates that the sample replaces, or nothing if it has none.
std::optional<WallMillis> replaced_position_time(const StateSection& reported, StateLeaves values) {
  std::erase_if(values, [](const StateLeaf& each) {
    const PositionField field = position_field(each.path);
    return field == PositionField::none || field == PositionField::validity;
  });
  if (values.empty()) return std::nullopt;
  return reported.replaced_by(values).newest_at;
}

// A later gap has copies of the live trip, which must follow what an earlier gap has made of it.
void correct_trip_copies(Gap& later, const Gap& filled, const OpenTrip& before,
                         const OpenTrip& after) {
  const auto joined = std::ranges::find(filled.joined.open, before.name, &OpenTrip::name);
  for (TripState* const state : {&later.trips, &later.joined}) {
    for (OpenTrip& copy : state->open) {
      if (copy.name != before.name || copy.started_at != before.started_at) continue;
      copy.started_at = after.started_at;
      copy.start = after.start;
      copy.measured = after.measured;
      copy.counted_from = after.counted_from;
      if (joined != filled.joined.open.end() && joined->started_at == after.started_at)
        replace_top_speed(copy, filled.to, joined->top_speed);
      for (const auto mm : {&OpenTrip::distance_mm, &OpenTrip::odometer_mm})
        copy.*mm = std::max(copy.*mm + after.*mm, before.*mm) - before.*mm;
    }
  }
}

void correct_later_gaps(std::vector<Gap>& gaps, const Gap& filled,
                        const std::vector<OpenTrip>& before, DeviceWatch& live) {
  for (const OpenTrip& trip : before) {
    const OpenTrip* const after = live.find_trip(trip.name);
    for (Gap& each : gaps) {
      if (after != nullptr && each.to > filled.to) correct_trip_copies(each, filled, trip, *after);
    }
  }
}

// Returns false if the list has the name already.
bool add_name_once(std::vector<Bytes>& names, const Bytes& name) {
  if (std::ranges::count(names, name) != 0) return false;
  names.push_back(name);
  return true;
}

// Returns true if the gap has changed.
bool seal_counted(Gap& gap, const Coverage::Trip& trip) {
  const auto is_copy = [&](const OpenTrip& each) {
    return each.name == trip.way.name && each.started_at == trip.started_at;
  };
  const bool has_copy = std::erase_if(gap.trips.open, is_copy) != 0;
  if (!has_copy && (trip.way.from >= gap.to || trip.way.to < gap.to)) return false;
  return add_name_once(gap.sealed, trip.way.name) || has_copy;
}

// Returns the time from which the gap's late run would measure a trip's way.
WallMillis next_measured_from(const Gap& gap, BytesView name) {
  const auto trip = std::ranges::find(gap.trips.open, name, &OpenTrip::name);
  if (trip != gap.trips.open.end()) return measured_until(*trip);
  const auto parking = std::ranges::find(gap.trips.parked, name, &Parking::name);
  return parking != gap.trips.parked.end() ? parking->seen_at : gap.reached;
}

void apply_late_progress(Backlog& backlog, const Gap& filled, const GapFilling::Progress& trip) {
  for (Gap& later : backlog.row.gaps) {
    if (later.to > filled.to && next_measured_from(later, trip.name) < trip.measured_until)
      add_name_once(later.sealed, trip.name);
  }
  const auto is_shown = [&](const WatchSpan& way) {
    return trip.has_arrived && way.name == trip.name && way.from < filled.to && way.to >= filled.to;
  };
  if (std::erase_if(backlog.timeline.unseen, is_shown) != 0) backlog.has_changed_timeline = true;
}

void follow_speed_after(OpenTrip& trip, const std::vector<Gap>& gaps) {
  std::erase_if(trip.speeds, [&](const SpeedAfterGap& each) {
    return each.gap_end == gaps.back().to || std::ranges::count(gaps, each.gap_end, &Gap::to) == 0;
  });
  trip.speeds.push_back({gaps.back().to});
}

// Keeps the late run from repeating the end of a visit that the sample after the gap has ended.
void hold_ended_visits(const AlertSet& set, const DeviceWatch& live, Gap& gap) {
  for (const OpenAlert& alert : gap.alerts.open) {
    const CompiledDefinition* const definition = set.find(alert.definition);
    const auto open = std::ranges::find(live.alerts.open, alert.name, &OpenAlert::name);
    const bool goes_on = open != live.alerts.open.end() && open->raised_at == alert.raised_at;
    if (definition != nullptr && definition->each_feature && !goes_on)
      gap.held.push_back({alert.name, {}, AlertEvent::Kind::raised, gap.to, {}});
  }
}

// Adds further signals of the sample that has opened the gaps. Returns false for another sample.
bool extend_last_sample(const AlertSet& set, std::vector<Gap>& opened, const StateLeaves& values,
                        WallMillis at) {
  const auto repeats_signal = [&](const Gap& gap) {
    return std::ranges::any_of(values, [&](const StateLeaf& leaf) {
      return std::ranges::count(gap.last_sample, leaf.path, &StateLeaf::path) != 0;
    });
  };
  const WallMillis to = opened.front().to;
  if (at < to || at > to + signal_spread_ms || std::ranges::any_of(opened, repeats_signal))
    return at == to;
  for (Gap& gap : opened) {
    for (StateLeaf& leaf : values_read_by(set, gap.definitions, values))
      gap.last_sample.emplace_back(std::move(leaf)).at = at;
  }
  return true;
}

template <class T>
std::size_t encoded_bytes(const T& value) {
  Bytes encoded;
  encode_fields(value, encoded);
  return encoded.size();
}

}  // namespace

bool is_usual_sample(const TimelineRow& timeline, const ReplacedValues& replaced, WallMillis at) {
  if (replaced.newest_at > at || replaced.oldest_at + longest_usual_pause(timeline.usual_ms) < at)
    return false;
  return replaced.newest_at == at || usual_ms_after(timeline.usual_ms, at - replaced.newest_at) ==
                                         std::max(timeline.usual_ms, usual_ms_min);
}

bool may_change_gaps(const TimelineRow& timeline, const DeviceWatch& live) {
  return timeline.has_undecided ||
         (timeline.usual_ms != 0 && live.longest_step_ms > longest_usual_pause(timeline.usual_ms));
}

bool gap_overlaps(const Gap& gap, WallMillis from, WallMillis to) {
  const auto is_within = [=](const auto& value) { return value.at >= from && value.at <= to; };
  const auto has = [&](const auto& value) { return value && is_within(*value); };
  const auto quotes = [=](const auto& entry) { return entry.measured.overlaps(from, to); };
  const auto is_driven = [&](const OpenTrip& trip) {
    return trip.started_at <= to || quotes(trip) || has(trip.odometer);
  };
  const auto is_parked = [&](const Parking& each) { return has(each.place) || has(each.odometer); };
  using std::ranges::any_of;
  if (any_of(gap.crossings, is_within, &GapCrossing::fix)) return true;
  return from <= last_signal_at(gap) &&
         (gap.reached <= to || any_of(gap.values.leaves(), is_within) || has(gap.fixes.last) ||
          any_of(gap.alerts.open, quotes) || any_of(gap.alerts.pending, quotes) ||
          any_of(gap.held, quotes) || any_of(gap.trips.open, is_driven) ||
          any_of(gap.joined.open, is_driven) || any_of(gap.trips.parked, is_parked));
}

bool extend_wait(Backlog& backlog, const std::vector<LateSample>& waiting, UptimeMillis now) {
  if (!std::exchange(backlog.is_short_wait, false)) return false;
  std::vector<WallMillis> times(waiting.size());
  std::ranges::transform(waiting, times.begin(), &LateSample::at);
  std::ranges::sort(times);
  const auto is_partly_filled = [&times](const Gap& gap) {
    WallMillis reached = gap.reached;
    for (const WallMillis at : times) {
      if (!gap.contains(at)) continue;
      if (at > reached + gap.step_ms) return true;
      reached = at;
    }
    return reached != gap.reached && reached + gap.step_ms < gap.to;
  };
  if (std::ranges::none_of(backlog.row.gaps, is_partly_filled)) return false;
  backlog.due = now + wait_ms_for_more - wait_ms_if_whole;
  return true;
}

void BacklogStep::before_merge(const DeviceState& state, const StateLeaves& values,
                               const ReplacedValues& replaced, SampleNote& sample) {
  const WallMillis at = sample.stamp.at;
  TimelineRow& timeline = backlog_.timeline;
  if (!sample.is_device_time && timeline.usual_ms == 0) return;
  if (!backlog_.opened.empty() && !extend_last_sample(context_.set, backlog_.opened, values, at))
    keep_opened();
  if (sample.is_device_time) sample.taken_for = take_late(values, at);
  const bool is_usual = is_usual_sample(timeline, replaced, at);
  if (is_usual && newest_time(state.reported.leaves(), context_.wall + clock_tolerance) <= at)
    return;
  bool is_late = false;
  std::map<WallMillis, std::vector<std::uint64_t>> paused;  // By the time of their last sample.
  for (const auto* const list : {&context_.set.alerts(), &context_.set.trips()}) {
    for (const CompiledDefinition& each : *list) {
      if (each.is_silence_alert() || !each.applies_to(context_.device) ||
          std::ranges::count(sample.taken_for, each.id) != 0)
        continue;
      if (sample.is_device_time && is_missed(each, state, values, at)) is_late = true;
      if (const auto from = is_usual ? std::nullopt : find_pause(each, state, values, at))
        paused[*from].push_back(each.id);
    }
  }
  if (is_late) live_.coverage.leave_out(sample);
  for (auto& [from, definitions] : paused) {
    Gap& gap = backlog_.opened.emplace_back(snapshot(state, std::move(definitions), at));
    gap.reached = from;
    gap.last_sample = values_read_by(context_.set, gap.definitions, values);
  }
  if (is_usual || replaced.newest_at == 0 || replaced.newest_at >= at) return;
  const std::uint64_t usual = usual_ms_after(timeline.usual_ms, at - replaced.newest_at);
  if (std::exchange(timeline.usual_ms, usual) != usual) backlog_.has_changed_timeline = true;
}

bool BacklogStep::is_missed(const CompiledDefinition& definition, const DeviceState& state,
                            const StateLeaves& values, WallMillis at) {
  const WallMillis newest = newest_input_time(context_, definition, state.reported);
  if (newest > at && has_input_of(context_.set, definition, values))
    return !report_passed_alarm(definition, state, values, at, newest);
  if (!definition.is_trip) return false;
  if (!find_position(values) || calls_position_invalid(values)) return false;
  const WallMillis replaced_at = replaced_position_time(state.reported, values).value_or(0);
  return replaced_at > at && replaced_at <= context_.wall + clock_tolerance;
}

std::optional<WallMillis> BacklogStep::find_pause(const CompiledDefinition& definition,
                                                  const DeviceState& state,
                                                  const StateLeaves& values, WallMillis at) const {
  WallMillis from = newest_input_time(context_, definition, state.reported);
  std::uint64_t step_ms = longest_usual_pause(backlog_.timeline.usual_ms);
  if (!has_input_of(context_.set, definition, values)) {
    const auto position_at =
        definition.is_trip ? replaced_position_time(state.reported, values) : std::nullopt;
    if (!position_at) return std::nullopt;
    // Positions that come apart from the other values have their own interval.
    if (std::max(*position_at, from) > std::min(*position_at, from) + signal_spread_ms)
      step_ms = gap_step_ms_max;
    from = std::max(from, *position_at);
  }
  for (const std::vector<Gap>* const gaps : {&backlog_.row.gaps, &backlog_.opened}) {
    for (const Gap& gap : *gaps) {
      if (gap.to <= context_.wall + clock_tolerance &&
          std::ranges::count(gap.definitions, definition.id) != 0)
        from = std::max(from, gap.to);
    }
  }
  return from + step_ms < at ? std::optional{from} : std::nullopt;
}

// The alert has been closed since its last change, so a later sample is not a repeat.
bool BacklogStep::report_passed_alarm(const CompiledDefinition& alert, const DeviceState& state,
                                      const StateLeaves& values, WallMillis at, WallMillis newest) {
  const auto is_input = [&](const StateLeaf& leaf) {
    return context_.set.is_input(alert, leaf.path);
  };
  const auto may_have_run = [at](const Gap& gap) { return gap.is_filling && at <= gap.reached; };
  if (alert.is_trip || alert.null_values.none() || live_.last_change_at(alert.id) >= at ||
      std::ranges::none_of(state.reported.removals(), is_input) ||
      std::ranges::count(live_.alerts.open, alert.name, &OpenAlert::name) != 0 ||
      std::ranges::any_of(backlog_.row.gaps, may_have_run))
    return false;
  DeviceState alone;
  StateUpdate update;
  update.reported = values;
  alone.merge(update, at, StateSection::Order::wins_ties);
  const std::vector<std::uint64_t> definitions{alert.id};
  WatchContext context = context_;
  context.late_for = &definitions;
  DeviceWatch watch;
  reading_.read(context.set, alone.reported, alone.fixes, at);
  WatchStep{context, reading_, watch}.on_sample({{at}});
  if (watch.events.empty()) return false;
  live_.add_event(std::move(watch.events.front()));
  live_.add_event(forced_alert_event(alert.name, context.device, AlertEvent::Kind::cleared, newest,
                                     "gap_ended", true));
  live_.note_change(alert.id, {at});
  return true;
}

Gap BacklogStep::snapshot(const DeviceState& state, std::vector<std::uint64_t> definitions,
                          WallMillis to) {
  Gap gap;
  gap.to = to;
  gap.step_ms = longest_usual_pause(backlog_.timeline.usual_ms);
  gap.definitions = std::move(definitions);
  gap.values = state.reported;
  gap.values.keep_only(
      [&](BytesView path) { return is_read_by(context_.set, gap.definitions, path); });
  gap.fixes = state.fixes;

  // The live watch is about to report what the pause itself brings about.
  DeviceWatch watch{live_.alerts, live_.trips};
  WatchContext context = context_;
  context.late_for = &gap.definitions;
  reading_.read(context.set, gap.values, gap.fixes, to);
  WatchStep{context, reading_, watch}.on_pause(to);
  const auto keep_own = [&](auto& entries) {
    std::erase_if(entries, [&](const auto& each) {
      return std::ranges::count(gap.definitions, each.definition) == 0;
    });
    return std::move(entries);
  };
  gap.alerts.open = keep_own(watch.alerts.open);
  gap.alerts.pending = keep_own(watch.alerts.pending);
  gap.alerts.visits = keep_own(watch.alerts.visits);
  gap.trips.open = keep_own(watch.trips.open);
  gap.trips.parked = std::move(watch.trips.parked);
  return gap;
}

void BacklogStep::keep_opened() {
  for (Gap& gap : std::exchange(backlog_.opened, {})) {
    NARU_INVARIANT(gap.reached < gap.to && !gap.is_filling);
    const auto is_own = [&](const auto& each) {
      return std::ranges::count(gap.definitions, each.definition) != 0;
    };
    for (const OpenAlert& alert : live_.alerts.open) {
      if (is_own(alert)) gap.open_alerts.push_back(alert.name);
    }
    hold_ended_visits(context_.set, live_, gap);
    std::ranges::copy_if(live_.trips.open, std::back_inserter(gap.joined.open), is_own);
    for (const OpenTrip& trip : gap.joined.open) {
      const bool is_known = std::ranges::count(gap.trips.open, trip.name, &OpenTrip::name) != 0;
      if (trip.started_at < gap.to && !is_known) std::erase(gap.definitions, trip.definition);
    }
    if (gap.definitions.empty() || encoded_bytes(gap) > gap_bytes_max || !make_room(gap.to))
      continue;
    backlog_.row.gaps.push_back(std::move(gap));
    NARU_INVARIANT(backlog_.row.gaps.size() <= gaps_max);
    for (OpenTrip& trip : live_.trips.open) follow_speed_after(trip, backlog_.row.gaps);
    backlog_.has_changed_gaps = live_.has_changed_trips = true;
  }
  settle(std::exchange(live_.coverage, {}), nullptr);
}

void BacklogStep::settle(const Coverage& coverage, const Gap* source) {
  for (Gap& gap : backlog_.row.gaps) {
    if (&gap == source) continue;
    for (const Coverage::Trip& trip : coverage.trips) {
      if (seal_counted(gap, trip)) backlog_.has_changed_gaps = true;
    }
    for (const WatchSpan& alert : coverage.raises) {
      if (alert.from <= episode_resumes_by(gap, alert.name) && gap.to <= alert.to &&
          add_name_once(gap.open_alerts, alert.name))
        backlog_.has_changed_gaps = true;
    }
  }
  for (const WallMillis at : coverage.left_out) leave_out(at);
  TimelineRow& timeline = backlog_.timeline;
  for (const WatchSpan& way : coverage.unseen) {
    timeline.unseen.push_back(way);
    backlog_.has_changed_timeline = true;
    if (timeline.unseen.size() <= gaps_max * context_.set.trips().size()) continue;
    timeline.left_out.add_ends(timeline.unseen.front());
    timeline.unseen.erase(timeline.unseen.begin());
  }
}

// A long gap is worth more than a short one, and a recent one more than an old one.
bool BacklogStep::make_room(WallMillis newest) {
  std::vector<Gap>& gaps = backlog_.row.gaps;
  std::erase_if(
      gaps, [&](const Gap& each) { return !each.is_filling && each.to + gap_age_max < newest; });
  if (gaps.size() < gaps_max) return true;
  const auto least = std::ranges::min_element(gaps, {}, [newest](const Gap& each) {
    constexpr WallMillis length_max = 86'400'000;
    const auto length = static_cast<double>(std::min(each.to - each.reached, length_max));
    const auto age = static_cast<double>(newest - std::min(newest, each.to) + 1'000);
    return std::pair{each.is_filling, length / age};
  });
  if (least->is_filling) return false;
  gaps.erase(least);
  return true;
}

std::vector<std::uint64_t> BacklogStep::take_late(const StateLeaves& values, WallMillis at) {
  std::vector<std::uint64_t> definitions;
  for (Gap& gap : backlog_.row.gaps) {
    if (!gap.contains(at) || gap.to > context_.wall + clock_tolerance) continue;
    // A message with only other values can have come live during the gap. Its repeat is no upload.
    if (!gap.is_filling && values_read_by(context_.set, gap.definitions, values).empty()) continue;
    definitions.insert(definitions.end(), gap.definitions.begin(), gap.definitions.end());
    if (!std::exchange(gap.is_filling, true)) backlog_.has_changed_gaps = true;
  }
  if (definitions.empty()) return {};
  LateSample sample{at, values_read_by(context_.set, definitions, values)};
  if (encoded_bytes(sample) > gap_bytes_max) return {};
  backlog_.due = context_.uptime + wait_ms_if_whole;
  backlog_.is_short_wait = true;
  backlog_.waiting.push_back(std::move(sample));
  return definitions;
}

void BacklogStep::leave_out(WallMillis at) {
  backlog_.timeline.left_out.add(at);
  backlog_.has_changed_timeline = true;
}

void BacklogStep::fill(std::vector<LateSample> stored) {
  // A gap only moves forward, so a sample that stayed in its row would not count later.
  NARU_INVARIANT(backlog_.timeline.waiting_rows == 0);
  keep_opened();
  std::ranges::move(std::exchange(backlog_.waiting, {}), std::back_inserter(stored));
  std::ranges::stable_sort(stored, {}, &LateSample::at);
  std::vector<bool> is_left_out(stored.size());
  for (Gap& gap : backlog_.row.gaps) {
    if (!gap.is_filling) continue;
    const auto first = std::ranges::upper_bound(stored, gap.reached, {}, &LateSample::at);
    const auto end = std::ranges::lower_bound(stored, gap.to, {}, &LateSample::at);
    const std::vector<OpenTrip> before = live_.trips.open;
    GapFilling filling{context_, reading_, live_, gap};
    for (auto each = first; each < end; ++each) {
      if (!filling.add(*each)) is_left_out[static_cast<std::size_t>(each - stored.begin())] = true;
    }
    const GapFilling::Outcome outcome = filling.finish(stored.empty());
    correct_later_gaps(backlog_.row.gaps, gap, before, live_);
    share_decided_alerts(context_.set, live_, gap, backlog_.row.gaps);
    for (const GapFilling::Progress& trip : outcome.trips) apply_late_progress(backlog_, gap, trip);
    settle(outcome.coverage, &gap);
    backlog_.has_changed_gaps = true;
  }
  std::erase_if(backlog_.row.gaps, [](const Gap& each) {
    return each.reached == each.to || each.definitions.empty();
  });
  for (std::size_t i = 0; i < stored.size(); ++i) {
    if (is_left_out[i]) leave_out(stored[i].at);
  }
  backlog_.due = never_wakes;
  resume();
}

void BacklogStep::resume() {
  if (backlog_.due != never_wakes) return;
  backlog_.is_short_wait = false;
  if (backlog_.timeline.waiting_rows != 0) {
    backlog_.due = context_.uptime + wait_ms_for_more;
  } else if (std::ranges::any_of(backlog_.row.gaps, &Gap::is_filling)) {
    backlog_.due = context_.uptime + wait_ms_for_rest;
  }
}

}  // namespace naru::broker
