// broker/fleet/alert/alert_step.cpp
#include "broker/fleet/alert/alert_step.hpp"

#include <utility>

#include "broker/rules/zone/zone.hpp"
#include "broker/text/json/json_object_writer.hpp"
#include "broker/text/repair_utf8.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {
namespace {

using EventKind = AlertEvent::Kind;

JsonObjectWriter begin_alert_event(BytesView alert, BytesView device, EventKind kind, WallMillis at,
                                   BytesView values, bool is_late) {
  JsonObjectWriter json;
  json.text("alert", alert);
  json.text("device", device);
  json.text("event", kind == EventKind::raised ? "raised" : "cleared");
  json.number("at", at);
  json.raw("values", values);
  if (is_late) json.raw("late", "true");
  return json;
}

auto find_visit(DefinitionStep& step) {
  return std::ranges::find(step.watch.alerts.visits, step.definition().id, &ZoneVisit::definition);
}

auto find_open_alert(DefinitionStep& step) {
  return std::ranges::find(step.watch.alerts.open, step.definition().id, &OpenAlert::definition);
}

void add_alert_event(DefinitionStep& step, EventKind kind, WallMillis at, BytesView values,
                     MeasurementTimes measured) {
  const Bytes& name = step.definition().name;
  const bool is_late = step.context.is_late();
  JsonObjectWriter json = begin_alert_event(name, step.context.device, kind, at, values, is_late);
  if (const auto visit = find_visit(step); visit != step.watch.alerts.visits.end()) {
    json.text("zone", visit->zone);
    json.text("feature", repair_utf8(visit->feature));
  }
  if (const Bytes tags = step.describe_tags(at); !tags.empty()) json.raw("tags", tags);
  step.watch.add_event(
      {name, Bytes{step.context.device}, kind, at, json.finish(), std::move(measured), 0, is_late});
}

void raise_alert(DefinitionStep& step, WallMillis since, WallMillis at, Bytes values,
                 MeasurementTimes measured) {
  const CompiledDefinition& alert = step.definition();
  NARU_INVARIANT(find_open_alert(step) == step.watch.alerts.open.end());
  NARU_INVARIANT(since <= at);
  if (since < at) step.watch.coverage.raises.push_back({alert.name, since, at});
  add_alert_event(step, EventKind::raised, at, values, measured);
  std::vector<OpenAlert>& open = step.watch.alerts.open;
  open.insert(std::ranges::lower_bound(open, alert.name, {}, &OpenAlert::name),
              {alert.name,
               alert.id,
               alert.is_silence_alert(),
               at,
               std::move(values),
               0,
               {},
               std::move(measured),
               alert.on_id});
  NARU_INVARIANT(std::ranges::is_sorted(open, {}, &OpenAlert::name));
}

void clear_alert(DefinitionStep& step, std::vector<OpenAlert>::iterator open) {
  add_alert_event(step, EventKind::cleared, std::max(step.now(), open->raised_at),
                  step.describe_values(), step.times_of_values());
  step.watch.alerts.open.erase(open);
}

// Notes the feature that the device is in. Of features that overlap, it keeps the earlier one.
void follow_visit(DefinitionStep& step, const DeviceScope::Lookup& found) {
  std::vector<ZoneVisit>& visits = step.watch.alerts.visits;
  const BytesView zone = found.reference.substr(0, found.reference.find('/'));
  if (const auto visit = find_visit(step); visit != visits.end()) {
    if (visit->zone == zone &&
        (visit->feature == found.feature ||
         step.context.conditions.zones
                 ->locate(visit->zone + '/' + visit->feature,
                          step.reading.position().value_or(GeoPoint{}), found.margin_m)
                 .value_or(ZoneSide::outside) != ZoneSide::outside))
      return;
    if (step.definition().each_feature) {
      step.watch.cancel(step.definition().id);
      if (const auto open = find_open_alert(step); open != step.watch.alerts.open.end())
        clear_alert(step, open);
    }
    visits.erase(visit);
    step.watch.has_changed_alerts = true;
  }
  if (found.feature.empty()) return;
  visits.push_back({step.definition().id, Bytes{zone}, Bytes{found.feature}});
  step.watch.has_changed_alerts = true;
}

// The feature that the device has left is kept until the event of that is made.
void end_visit(DefinitionStep& step) {
  const auto visit = find_visit(step);
  if (visit == step.watch.alerts.visits.end() ||
      step.watch.find_pending(step.definition().id) != nullptr)
    return;
  step.watch.alerts.visits.erase(visit);
  step.watch.has_changed_alerts = true;
}

AlertEvent repeated_event(const CompiledDefinition& alert, BytesView device, EventKind kind,
                          WallMillis at, BytesView values, MeasurementTimes measured) {
  JsonObjectWriter json = begin_alert_event(alert.name, device, kind, at, values, true);
  json.raw("repeat", "true");
  return {alert.name, Bytes{device}, kind, at, json.finish(), std::move(measured), 0, true};
}

}  // namespace

void repeat_present_states(const AlertSet& set, BytesView device, DeviceWatch& watch) {
  if (std::ranges::none_of(watch.events, &AlertEvent::is_late)) return;
  for (const CompiledDefinition& alert : set.alerts()) {
    const auto last =
        std::find_if(watch.events.rbegin(), watch.events.rend(), [&](const AlertEvent& each) {
          return each.kind != EventKind::trip && each.name == alert.name;
        });
    if (last == watch.events.rend() || !last->is_late) continue;
    const auto open = std::ranges::find(watch.alerts.open, alert.name, &OpenAlert::name);
    const bool is_open = open != watch.alerts.open.end();
    if (is_open && last->kind == EventKind::cleared) {
      watch.add_event(repeated_event(alert, device, EventKind::raised, open->raised_at,
                                     open->values, open->measured));
    } else if (!is_open && last->kind == EventKind::raised) {
      const WallMillis at = std::max(last->at, watch.last_change_at(alert.id));
      watch.add_event(repeated_event(alert, device, EventKind::cleared, at, "{}", {}));
    }
  }
}

AlertEvent forced_alert_event(BytesView alert, BytesView device, EventKind kind, WallMillis at,
                              BytesView reason, bool is_late) {
  JsonObjectWriter json = begin_alert_event(alert, device, kind, at, "{}", is_late);
  json.text("reason", reason);
  return {Bytes{alert}, Bytes{device}, kind, at, json.finish(), {}, 0, is_late};
}

// An alert can have opened without its `for`: by another version of its definition, or by a gap.
void pass_alert_time(DefinitionStep& step) {
  auto lasted = step.take_lasted();
  if (!lasted || find_open_alert(step) != step.watch.alerts.open.end()) return;
  raise_alert(step, lasted->since, lasted->deadline(step.definition().for_ms),
              std::move(lasted->values), std::move(lasted->measured));
}

// If both conditions hold, the alert stays open. Otherwise every sample would toggle it.
bool clears_alert(DefinitionStep& step, DefinitionStep::Truth when) {
  const CompiledDefinition& alert = step.definition();
  return alert.off ? when != true && step.test(alert.off) == true : when == false;
}

void apply_to_alert(DefinitionStep& step) {
  const CompiledDefinition& alert = step.definition();
  const DefinitionStep::Truth when = step.test(alert.on);
  const std::optional<DeviceScope::Lookup>& zone = step.nearest_zone();
  const bool is_outside = zone && zone->side == ZoneSide::outside;
  if (zone && zone->side == ZoneSide::inside) follow_visit(step, *zone);
  const auto open = find_open_alert(step);
  if (open == step.watch.alerts.open.end()) {
    if (const auto since = step.follow(when))
      raise_alert(step, *since, step.now(), step.describe_values(), step.times_of_values());
  } else if (clears_alert(step, when)) {
    clear_alert(step, open);
  }
  if (is_outside) end_visit(step);
}

void resume_alert(DefinitionStep& step, WallMillis since) {
  const CompiledDefinition& alert = step.definition();
  if (find_open_alert(step) != step.watch.alerts.open.end() ||
      step.watch.find_pending(alert.id) != nullptr || step.test(alert.on) != true)
    return;
  const std::optional<DeviceScope::Lookup>& zone = step.nearest_zone();
  if (zone && zone->side == ZoneSide::inside) follow_visit(step, *zone);
  if (alert.for_ms == 0)
    return raise_alert(step, since, since, step.describe_values(), step.times_of_values());
  step.watch.alerts.pending.push_back({alert.id, since, false, step.describe_values(),
                                       step.times_of_values(), alert.name, alert.on_id});
  step.watch.has_changed_alerts = true;
}

void step_silence(DefinitionStep& step) {
  using enum SampleNote::Kind;
  const CompiledDefinition& alert = step.definition();
  const SampleNote* const sample = step.sample;
  const bool is_alive = sample != nullptr && sample->kind == ignored;
  bool is_heard = sample != nullptr && sample->kind == report;
  bool is_expected = !alert.on || step.test(alert.on) == true;
  if (alert.value) {
    const StateReading::Field& signal = step.reading.field(alert.value_inputs.front());
    is_heard = is_heard && (signal.at == 0 || (signal.at == sample->stamp.at &&
                                               signal.value.kind != JsonSpan::Kind::null));
    is_expected = is_expected && signal.at != 0;
  }
  if (const auto open = find_open_alert(step); open != step.watch.alerts.open.end()) {
    if (!is_heard) return;
    clear_alert(step, open);
  }
  if (is_heard || !is_expected || (is_alive && !alert.value)) step.watch.stop_timer(alert.id);
  if (!is_expected || !step.watch.run_timer(alert.id, alert.silent_ms, step.context.uptime)) return;
  step.watch.stop_timer(alert.id);
  raise_alert(step, step.context.wall, step.context.wall, step.describe_values(),
              step.times_of_values());
}

}  // namespace naru::broker
