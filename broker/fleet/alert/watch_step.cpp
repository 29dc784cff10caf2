// broker/fleet/alert/watch_step.cpp
#include "broker/fleet/alert/watch_step.hpp"

#include <tuple>
#include <utility>

#include "broker/fleet/alert/open_trip.hpp"
#include "broker/rules/evidence.hpp"
#include "broker/text/json/json_object_writer.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t event_values_bytes_max = 2'048;

AlertEvent alert_event(const OpenAlert& alert, BytesView device, AlertEvent::Kind kind,
                       WallMillis at, BytesView values, MeasurementTimes measured,
                       BytesView reason = {}) {
  at = std::max(at, alert.raised_at);
  JsonObjectWriter json;
  json.text("alert", alert.name);
  json.text("device", device);
  json.text("event", kind == AlertEvent::Kind::raised ? "raised" : "cleared");
  json.number("at", at);
  json.raw("values", values);
  if (!reason.empty()) json.text("reason", reason);
  return {alert.name, Bytes{device}, kind, at, json.finish(), std::move(measured)};
}

// Ends the trip at its stop, or else at its last movement.
void cut_trip_short(DeviceWatch& watch, const OpenTrip& trip, BytesView device) {
  const auto stop =
      std::ranges::find(watch.alerts.pending, trip.definition, &PendingCondition::definition);
  const WallMillis moved_at = trip.last ? trip.last->at : 0;
  watch.add_event(
      trip_event(trip, device, stop != watch.alerts.pending.end() ? stop->since : moved_at));
  watch.has_changed_trips = true;
}

// Returns true if the entry of this name belongs to another version of the definition.
template <class Entry>
bool has_other_version(const std::vector<Entry>& entries, const CompiledDefinition& definition) {
  const auto found = std::ranges::find(entries, definition.name, &Entry::name);
  return found != entries.end() && found->definition != definition.id;
}

}  // namespace

AlertEvent forced_clear_event(const OpenAlert& alert, BytesView device, WallMillis now,
                              BytesView reason) {
  return alert_event(alert, device, AlertEvent::Kind::cleared, now, "{}", {}, reason);
}

void close_watch(DeviceWatch& watch, BytesView device, WallMillis now) {
  for (const OpenAlert& alert : watch.alerts.open)
    watch.add_event(forced_clear_event(alert, device, now, "state_deleted"));
  for (const OpenTrip& trip : watch.trips.open) cut_trip_short(watch, trip, device);
  watch.has_changed_alerts = true;
  watch.alerts = {};
  watch.trips = {};
  watch.timers.clear();
}

void WatchStep::on_sample(const SampleNote& sample) {
  sample_ = &sample;
  run();
}

void WatchStep::on_time() {
  run();
  // These belong to an entry that was erased, or whose write has failed.
  std::erase_if(watch_.timers, [this](const WatchTimer& each) {
    return std::min(each.deadline, each.save_at) <= context_.uptime;
  });
}

void WatchStep::run() {
  const WallMillis now = sample_ != nullptr ? sample_->stamp.at : context_.wall;
  scope_.set_time(now);
  if (context_.is_set_confirmed) retire_definitions();
  const std::ptrdiff_t earlier_events = std::ssize(watch_.events);
  const auto take = [this](const CompiledDefinition& each, const auto& entries, auto step) {
    if (!each.applies_to(context_.device)) return;
    if (!context_.is_set_confirmed && has_other_version(entries, each)) return;
    const WallMillis newest = select(each);
    if (sample_ == nullptr || each.silent_ms != 0) return (this->*step)();
    if (newest > sample_->stamp.at || watch_.is_repeat(each.id, *sample_)) return;
    const bool had_changed = std::exchange(watch_.has_changed_alerts, false);
    (this->*step)();
    if (watch_.has_changed_alerts) watch_.note_change(each.id, sample_->stamp);
    if (had_changed) watch_.has_changed_alerts = true;
  };
  for (const CompiledDefinition& each : context_.set.alerts())
    take(each, watch_.alerts.open,
         each.silent_ms != 0 ? &WatchStep::step_silence : &WatchStep::step_alert);
  for (const CompiledDefinition& each : context_.set.trips())
    take(each, watch_.trips.open, &WatchStep::step_trip);
  std::ranges::sort(watch_.events.begin() + earlier_events, watch_.events.end(), {},
                    [now](const AlertEvent& each) {
                      return std::tuple{std::min(each.at, now), each.kind, BytesView{each.name}};
                    });
}

// An open alert survives a change of its definition if the new one would raise it too.
void WatchStep::retire_definitions() {
  const AlertSet& set = context_.set;
  const auto is_retired = [&](const auto& entry) {
    // An open alert or trip outlasts the time in which this node cannot load its definition.
    if constexpr (requires { entry.name; }) {
      if (std::ranges::count(set.unloaded(), entry.name) != 0) return false;
    }
    return set.find(entry.definition) == nullptr;
  };
  for (OpenAlert& alert : watch_.alerts.open) {
    if (!is_retired(alert)) continue;
    watch_.has_changed_alerts = true;
    const auto next = std::ranges::find(set.alerts(), alert.name, &CompiledDefinition::name);
    if (next != set.alerts().end() && next->applies_to(context_.device) &&
        alert.is_silence == (next->silent_ms != 0)) {
      select(*next);
      const bool has_signal =
          !next->value || values_[next->value->root().place].kind != JsonSpan::Kind::missing;
      if (has_signal && (!next->on || test(next->on) == true)) alert.definition = next->id;
    }
    if (is_retired(alert))
      watch_.add_event(
          forced_clear_event(alert, context_.device, context_.wall, "definition_changed"));
  }
  for (const OpenTrip& trip : watch_.trips.open) {
    if (is_retired(trip)) cut_trip_short(watch_, trip, context_.device);
  }
  std::erase_if(watch_.alerts.open, is_retired);
  std::erase_if(watch_.trips.open, is_retired);
  std::erase_if(watch_.timers, is_retired);
  // A report skips the longest list, because new definitions also lead to on_time().
  if (sample_ == nullptr && std::erase_if(watch_.alerts.changes, is_retired) != 0)
    watch_.has_changed_alerts = true;
  if (std::erase_if(watch_.alerts.pending, is_retired) +
          std::erase_if(watch_.alerts.timers, is_retired) !=
      0)
    watch_.has_changed_alerts = true;
}

WallMillis WatchStep::select(const CompiledDefinition& definition) {
  definition_ = &definition;
  values_.clear();
  WallMillis newest = 0;
  const auto note_time = [&](WallMillis at) {
    // A later time was stored before the clock was set back.
    if (at <= context_.wall + clock_tolerance) newest = std::max(newest, at);
  };
  if (definition.reads_position) note_time(reading_.position_at());
  for (const std::size_t input : definition.inputs) {
    values_.push_back(reading_.field(input).value);
    note_time(reading_.field(input).at);
  }
  return newest;
}

WatchStep::Truth WatchStep::test(const std::optional<Expression>& condition) {
  if (!condition) return std::nullopt;
  return scope_.test(*condition, {values_.data(), values_.size()});
}

Bytes WatchStep::describe_values() const {
  JsonObjectWriter json;
  const std::optional<GeoPoint> position =
      definition_->reads_position ? reading_.position() : std::nullopt;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < values_.size(); ++i) {
    const Bytes& label = context_.set.inputs()[definition_->inputs[i]].label;
    if (position && (label == "lat" || label == "lon")) continue;
    if (bytes + values_[i].raw.size() > event_values_bytes_max) continue;
    bytes += values_[i].raw.size();
    json.raw(label, values_[i].raw);
  }
  if (!position) return json.finish();
  for (const auto& [name, degrees] : {std::pair{"lat", position->lat}, {"lon", position->lon}}) {
    Bytes number;
    append_json(number, Value::of(degrees));
    json.raw(name, number);
  }
  return json.finish();
}

MeasurementTimes WatchStep::times_of_values() const {
  MeasurementTimes times;
  for (const std::size_t input : definition_->inputs)
    reading_.add_times(context_.set.inputs()[input].leaf_path, times);
  if (definition_->reads_position) reading_.add_position_times(times);
  return times;
}

std::optional<PendingCondition> WatchStep::take_lasted() {
  const auto pending =
      std::ranges::find(watch_.alerts.pending, definition_->id, &PendingCondition::definition);
  if (pending == watch_.alerts.pending.end() || pending->is_unknown) return std::nullopt;
  const bool has_lasted =
      sample_ != nullptr ? sample_->stamp.at > pending->since + definition_->for_ms
                         : watch_.run_timer(definition_->id, definition_->for_ms, context_.uptime);
  if (!has_lasted) return std::nullopt;
  PendingCondition lasted = *pending;
  watch_.cancel(definition_->id);
  return lasted;
}

std::optional<WallMillis> WatchStep::follow(Truth condition, const SampleNote& sample) {
  const WallMillis at = sample.stamp.at;
  const std::uint64_t id = definition_->id, duration = definition_->for_ms;
  if (duration == 0) return condition == true ? std::optional{at} : std::nullopt;
  std::vector<PendingCondition>& all = watch_.alerts.pending;
  auto pending = std::ranges::find(all, id, &PendingCondition::definition);
  const bool is_new = pending == all.end();
  if (is_new && condition != true) return std::nullopt;
  if (is_new) pending = all.insert(pending, {id, at, false, describe_values(), times_of_values()});
  const WallMillis since = pending->since;
  if (condition == false || (condition == true && at >= since + duration)) {
    watch_.cancel(id);
    return condition == true ? std::optional{since} : std::nullopt;
  }
  const bool is_unknown = !condition.has_value();
  if (std::exchange(pending->is_unknown, is_unknown) != is_unknown || is_new)
    watch_.has_changed_alerts = true;
  watch_.stop_timer(id);
  if (is_unknown) return std::nullopt;
  // An old sample is part of a backlog, whose next samples get more time to arrive.
  const std::uint64_t age = context_.wall - std::min(at, context_.wall);
  watch_.run_timer(id, std::min(duration, since + duration - at + age), context_.uptime);
  return std::nullopt;
}

void WatchStep::raise(WallMillis at, Bytes values, MeasurementTimes measured) {
  std::vector<OpenAlert>& open = watch_.alerts.open;
  const auto added = open.insert(
      std::ranges::lower_bound(open, definition_->name, {}, &OpenAlert::name),
      {definition_->name, definition_->id, definition_->silent_ms != 0, at, std::move(values)});
  added->measured = measured;
  watch_.add_event(alert_event(*added, context_.device, AlertEvent::Kind::raised, at, added->values,
                               std::move(measured)));
}

void WatchStep::clear(std::vector<OpenAlert>::iterator open) {
  watch_.add_event(alert_event(*open, context_.device, AlertEvent::Kind::cleared, sample_->stamp.at,
                               describe_values(), times_of_values()));
  watch_.alerts.open.erase(open);
}

void WatchStep::step_alert() {
  if (auto lasted = take_lasted())
    raise(lasted->since + definition_->for_ms, std::move(lasted->values),
          std::move(lasted->measured));
  if (sample_ == nullptr) return;
  const Truth when = test(definition_->on);
  const auto open = std::ranges::find(watch_.alerts.open, definition_->id, &OpenAlert::definition);
  if (open == watch_.alerts.open.end()) {
    if (follow(when, *sample_)) raise(sample_->stamp.at, describe_values(), times_of_values());
    return;
  }
  // If both conditions hold, the alert stays open. Otherwise every sample would toggle it.
  const bool clears =
      definition_->off ? when != true && test(definition_->off) == true : when == false;
  if (clears) clear(open);
}

void WatchStep::step_silence() {
  const CompiledDefinition& alert = *definition_;
  bool is_heard = sample_ != nullptr && !sample_->is_will;
  bool is_expected = !alert.on || test(alert.on) == true;
  if (alert.value) {
    const WallMillis signal_at = reading_.field(alert.inputs[alert.value->root().place]).at;
    is_heard = is_heard && (signal_at == 0 || signal_at == sample_->stamp.at);
    is_expected = is_expected && signal_at != 0;
  }
  const auto open = std::ranges::find(watch_.alerts.open, alert.id, &OpenAlert::definition);
  if (open != watch_.alerts.open.end()) {
    if (!is_heard) return;
    clear(open);
  }
  if (is_heard || !is_expected) watch_.stop_timer(alert.id);
  if (!is_expected || !watch_.run_timer(alert.id, alert.silent_ms, context_.uptime)) return;
  watch_.stop_timer(alert.id);
  raise(context_.wall, describe_values(), times_of_values());
}

void WatchStep::step_trip() {
  std::vector<OpenTrip>& trips = watch_.trips.open;
  auto trip = std::ranges::find(trips, definition_->id, &OpenTrip::definition);
  const auto finish = [&](WallMillis at) {
    watch_.add_event(trip_event(*trip, context_.device, at));
    watch_.has_changed_trips = true;
    trips.erase(trip);
    trip = trips.end();
  };
  if (const auto stop = take_lasted(); stop && trip != trips.end()) finish(stop->since);
  if (sample_ == nullptr) return;
  const WallMillis at = sample_->stamp.at;
  const Truth begins = test(definition_->on);
  Truth ends = test(definition_->off);
  if (!definition_->off && begins.has_value()) ends = !*begins;
  if (trip == trips.end()) {
    // `end` prevails, because a car that is switched off can leave its last speed in the state.
    if (begins != true || ends == true) return;
    watch_.has_changed_alerts = watch_.has_changed_trips = true;
    return measure(trips.emplace_back(OpenTrip{definition_->name, definition_->id, at}), at, false);
  }
  const bool was_stopped = std::ranges::count(watch_.alerts.pending, definition_->id,
                                              &PendingCondition::definition) != 0;
  if (!was_stopped || ends == false) measure(*trip, at, ends == true);
  if (const auto stopped_at = follow(ends, *sample_)) finish(*stopped_at);
}

void WatchStep::measure(OpenTrip& trip, WallMillis at, bool is_stopping) {
  const std::optional<Expression>& speed = definition_->value;
  const Value value = speed ? scope_.evaluate(*speed, {values_.data(), values_.size()}) : Value{};
  const bool had_start = trip.start.has_value();
  if (extend_trip(trip, {at, reading_.position(), value, is_stopping}))
    watch_.has_changed_trips = true;
  if (!had_start && trip.start) reading_.add_position_times(trip.measured);
}

}  // namespace naru::broker
