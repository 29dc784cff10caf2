// broker/fleet/alert/watch_step.cpp
#include "broker/fleet/alert/watch_step.hpp"

#include <tuple>
#include <utility>

#include "broker/fleet/alert/alert_step.hpp"
#include "broker/fleet/alert/open_trip.hpp"
#include "broker/fleet/alert/trip_step.hpp"

namespace naru::broker {
namespace {

// The next batch is awaited for twice the time that the last one spans, up to this.
constexpr std::uint64_t batch_wait_ms_max = 300'000;

// Returns true if the entry of this name belongs to another version of the definition.
template <class Entry>
bool has_other_version(const std::vector<Entry>& entries, const CompiledDefinition& definition) {
  const auto found = std::ranges::find(entries, definition.name, &Entry::name);
  return found != entries.end() && found->definition != definition.id;
}

const CompiledDefinition* find_successor(const std::vector<CompiledDefinition>& definitions,
                                         BytesView name, BytesView device) {
  const auto next = std::ranges::find(definitions, name, &CompiledDefinition::name);
  return next != definitions.end() && next->applies_to(device) ? &*next : nullptr;
}

// An open alert survives a change of its definition unless `when` is false. One that is unknown, as
// with a misspelt field, clears nothing. If `when` is unchanged, `clear` must hold as well.
bool survives_edit(DefinitionStep& step, const OpenAlert& alert, const CompiledDefinition& next) {
  if (alert.is_silence != next.is_silence_alert()) return false;
  step.select(next);
  if (next.value && step.reading.field(next.value_inputs.front()).at == 0) return false;
  return step.test(next.on) != false || (alert.on_id == next.on_id && !clears_alert(step, false));
}

void pass_on_visit(AlertState& alerts, std::uint64_t retired, const CompiledDefinition& next) {
  const auto visit = std::ranges::find(alerts.visits, retired, &ZoneVisit::definition);
  if (visit != alerts.visits.end() && next.reads_position) visit->definition = next.id;
}

}  // namespace

void close_watch(DeviceWatch& watch, BytesView device, WallMillis now) {
  for (const OpenAlert& alert : watch.alerts.open)
    watch.add_event(forced_clear_event(alert, device, now, "state_deleted"));
  while (!watch.trips.open.empty())
    end_trip(watch, watch.trips.open.front().name, device, TripEnd::state_deleted, false);
  watch.has_changed_alerts = watch.has_changed_trips = true;
  watch.alerts = {};
  watch.trips = {};
  watch.timers.clear();
}

void WatchStep::on_sample(const SampleNote& sample) {
  if (sample.batch_ms != 0)
    watch_.batch_due = context_.uptime + std::min(2 * sample.batch_ms, batch_wait_ms_max);
  run(&sample, true);
}

void WatchStep::on_pause(WallMillis at) {
  const SampleNote next{{at}};
  run(&next, false);
}

void WatchStep::on_time() {
  run(nullptr, false);
  // These belong to an entry that was erased, or whose write has failed.
  std::erase_if(watch_.timers, [this](const WatchTimer& each) {
    return std::min(each.deadline, each.save_at) <= context_.uptime;
  });
}

void WatchStep::run(const SampleNote* sample, bool applies_values) {
  DefinitionStep step{context_, reading_, watch_, sample};
  if (context_.is_set_confirmed && !context_.is_late()) retire_definitions(step);
  const std::ptrdiff_t earlier_events = std::ssize(watch_.events);
  for (const auto* const list : {&context_.set.alerts(), &context_.set.trips()}) {
    for (const CompiledDefinition& each : *list) {
      if (is_concerned(each)) run_definition(step, each, applies_values);
    }
  }
  std::ranges::sort(watch_.events.begin() + earlier_events, watch_.events.end(), {},
                    [now = step.now()](const AlertEvent& each) {
                      return std::tuple{std::min(each.at, now), each.kind, BytesView{each.name}};
                    });
}

bool WatchStep::is_concerned(const CompiledDefinition& definition) const {
  if (context_.is_late()) return std::ranges::count(*context_.late_for, definition.id) != 0;
  if (!definition.applies_to(context_.device)) return false;
  if (definition.is_trip) return !has_other_version(watch_.trips.open, definition);
  return context_.is_set_confirmed || !has_other_version(watch_.alerts.open, definition);
}

void WatchStep::run_definition(DefinitionStep& step, const CompiledDefinition& definition,
                               bool applies_values) {
  const WallMillis newest = step.select(definition);
  const bool has_new_tags = step.sample != nullptr && step.sample->kind == SampleNote::Kind::tags;
  if (has_new_tags && !definition.is_trip && !definition.follows_tags) return;
  if (definition.is_silence_alert()) return step_silence(step);
  const auto pass_time = definition.is_trip ? pass_trip_time : pass_alert_time;
  if (!applies_values) return pass_time(step);
  const SampleNote& sample = *step.sample;
  if (sample.kind == SampleNote::Kind::ignored || watch_.is_repeat(definition.id, sample) ||
      std::ranges::count(sample.taken_for, definition.id) != 0)
    return;
  if (newest > sample.stamp.at) {
    if (definition.is_trip) apply_late_fix(step);
    return;
  }
  if (definition.is_trip && definition.follows_tags && apply_before_trip(step)) return;
  // Only a way that belongs to earlier tags may undo what their change has done to a trip.
  const bool precedes_change =
      definition.follows_tags &&
      sample.stamp.at < std::min(watch_.last_change_at(definition.id), context_.wall);
  if (precedes_change && definition.is_trip && has_stayed(step)) return;
  const bool had_changed = std::exchange(watch_.has_changed_alerts, false);
  if (!has_new_tags || definition.is_trip) pass_time(step);
  if (!has_new_tags || definition.follows_tags) {
    definition.is_trip ? apply_to_trip(step) : apply_to_alert(step);
    if (watch_.has_changed_alerts && (definition.is_trip || !precedes_change))
      watch_.note_change(definition.id, sample.stamp);
  }
  if (had_changed) watch_.has_changed_alerts = true;
}

// ---- changed definitions -----------------------------------------------------------------------

bool WatchStep::is_retired(std::uint64_t definition, const Bytes& name) const {
  return is_retired(definition) && std::ranges::count(context_.set.unloaded(), name) == 0;
}

void WatchStep::retire_alerts(DefinitionStep& step) {
  for (OpenAlert& alert : watch_.alerts.open) {
    if (!is_retired(alert.definition, alert.name)) continue;
    watch_.has_changed_alerts = true;
    const auto* const next = find_successor(context_.set.alerts(), alert.name, context_.device);
    if (next != nullptr && survives_edit(step, alert, *next)) {
      pass_on_visit(watch_.alerts, alert.definition, *next);
      alert.definition = next->id;
      alert.on_id = next->on_id;
      continue;
    }
    watch_.add_event(
        forced_clear_event(alert, context_.device, context_.wall, "definition_changed"));
  }
  std::erase_if(watch_.alerts.open,
                [this](const OpenAlert& each) { return is_retired(each.definition, each.name); });
}

// An open trip goes on under the new definition of its name.
void WatchStep::retire_trips(DefinitionStep& step) {
  for (std::size_t left = watch_.trips.open.size(); left != 0; --left) {
    OpenTrip& trip = watch_.trips.open[left - 1];
    if (!is_retired(trip.definition, trip.name)) continue;
    const auto* const next = find_successor(context_.set.trips(), trip.name, context_.device);
    if (next == nullptr) {
      end_trip(watch_, trip.name, context_.device, TripEnd::definition_changed, false);
      continue;
    }
    if (PendingCondition* const stop = watch_.find_pending(trip.definition))
      stop->definition = next->id;
    trip.definition = next->id;
    step.select(*next);
    trip.tags = step.describe_tags(std::max(trip.heard_at, trip.started_at));
    watch_.has_changed_alerts = watch_.has_changed_trips = true;
  }
}

// An unchanged `when` keeps the time that it has lasted. Another one counts from the last report.
void WatchStep::resume_pending(DefinitionStep& step) {
  // By index, because resume_alert() appends to the list.
  for (std::size_t left = watch_.alerts.pending.size(); left != 0; --left) {
    PendingCondition& each = watch_.alerts.pending[left - 1];
    if (!is_retired(each.definition)) continue;
    const auto* const next = find_successor(context_.set.alerts(), each.alert, context_.device);
    if (next == nullptr || next->is_silence_alert() || watch_.find_pending(next->id) != nullptr ||
        std::ranges::count(watch_.alerts.open, next->name, &OpenAlert::name) != 0)
      continue;
    if (each.on_id == next->on_id && next->for_ms != 0) {
      pass_on_visit(watch_.alerts, each.definition, *next);
      each.definition = next->id;
      watch_.has_changed_alerts = true;
    } else if (step.sample == nullptr) {
      resume_alert(step, std::max(each.since, step.select(*next)));
    }
  }
}

void WatchStep::retire_definitions(DefinitionStep& step) {
  retire_alerts(step);
  retire_trips(step);
  resume_pending(step);
  const auto has_retired = [this](const auto& entry) { return is_retired(entry.definition); };
  AlertState& alerts = watch_.alerts;
  std::erase_if(watch_.timers, has_retired);
  if (std::erase_if(alerts.pending, has_retired) + std::erase_if(alerts.timers, has_retired) != 0)
    watch_.has_changed_alerts = true;
  // A report skips the other lists, because new definitions also lead to on_time().
  if (step.sample != nullptr) return;
  if (std::erase_if(alerts.changes, has_retired) + std::erase_if(alerts.visits, has_retired) != 0)
    watch_.has_changed_alerts = true;
  const auto is_unused = [this](const Parking& each) {
    return find_successor(context_.set.trips(), each.name, context_.device) == nullptr;
  };
  if (std::erase_if(watch_.trips.parked, is_unused) != 0) watch_.has_changed_trips = true;
}

}  // namespace naru::broker
