// broker/fleet/alert/definition_step.cpp
#include "broker/fleet/alert/definition_step.hpp"

#include <utility>

#include "broker/fleet/alert/tag_history.hpp"
#include "broker/rules/evidence.hpp"
#include "broker/text/json/json_object_writer.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t event_values_bytes_max = 2'048;

// Returns true if the condition has changed between true and null.
bool suspend_or_resume(PendingCondition& pending, bool is_unknown, WallMillis now) {
  if (std::exchange(pending.is_unknown, is_unknown) == is_unknown) return false;
  if (is_unknown) {
    pending.unknown_since = now;
  } else if (pending.unknown_since != 0) {
    pending.suspended_ms += now - std::min(now, pending.unknown_since);
  }
  return true;
}

}  // namespace

DeviceTags DefinitionStep::tags_at(WallMillis at) const {
  // A time of arrival can be from a node whose clock is slightly behind.
  const bool is_dated = sample == nullptr || sample->is_device_time || sample->batch_ms != 0;
  const bool is_live = !context.is_late() && !is_dated && at + clock_tolerance >= context.wall;
  DeviceTags present = decode_tags(context.conditions.tags_row);
  TagHistory history;
  if (is_live || context.tag_history_row == nullptr ||
      !storage::decode_row(*context.tag_history_row, history))
    return present;
  // These changes were made before the clock was set back.
  std::erase_if(history.periods,
                [this](const TagHistory::Period& each) { return each.until > context.wall; });
  return history.rewind(std::move(present), at);
}

DefinitionStep::DefinitionStep(const WatchContext& its_context, const StateReading& its_reading,
                               DeviceWatch& its_watch, const SampleNote* its_sample)
    : context(its_context),
      reading(its_reading),
      watch(its_watch),
      sample(its_sample),
      scope_(context.device, context.conditions, reading.position(), true) {
  scope_.set_time(now());
}

WallMillis DefinitionStep::now() const {
  return sample == nullptr || sample->is_heartbeat ? context.wall
                                                   : std::max(sample->stamp.at, not_before_);
}

WallMillis DefinitionStep::select(const CompiledDefinition& definition) {
  definition_ = &definition;
  not_before_ = definition.follows_tags && !definition.is_trip
                    ? std::min(watch.last_change_at(definition.id), context.wall)
                    : 0;
  if (definition.follows_tags && context.tag_history_row != nullptr &&
      std::exchange(scope_tags_at_, now()) != now())
    scope_.set_tags(tags_at(now()));
  values_.clear();
  WallMillis newest = 0;
  const auto note_time = [&](WallMillis at) {
    // A later time was stored before the clock was set back.
    if (at <= context.wall + clock_tolerance) newest = std::max(newest, at);
  };
  if (definition.reads_position) note_time(reading.position_at());
  for (const std::size_t input : definition.inputs) {
    values_.push_back(reading.field(input).value);
    note_time(reading.field(input).at);
  }
  return newest;
}

DefinitionStep::Truth DefinitionStep::test(const std::optional<WatchCondition>& condition) {
  if (!condition) return std::nullopt;
  return condition->test(scope_, {values_.data(), values_.size()}, definition_->null_values);
}

bool DefinitionStep::has_null_value() const {
  for (std::size_t i = 0; i < definition_->condition_inputs; ++i) {
    if (values_[i].kind == JsonSpan::Kind::null && definition_->null_values[i]) return true;
  }
  return false;
}

Value DefinitionStep::evaluate(const std::optional<Expression>& expression) {
  return expression ? scope_.evaluate(*expression, {values_.data(), values_.size()}) : Value{};
}

Bytes DefinitionStep::describe_values() const {
  JsonObjectWriter json;
  const std::optional<GeoPoint> position =
      definition_->reads_position ? reading.position() : std::nullopt;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < values_.size(); ++i) {
    const Bytes& label = context.set.inputs()[definition_->inputs[i]].label;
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

MeasurementTimes DefinitionStep::times_of_values() const {
  MeasurementTimes times;
  for (const std::size_t input : definition_->inputs)
    reading.add_times(context.set.inputs()[input].leaf_path, times);
  if (definition_->reads_position) reading.add_position_times(times);
  return times;
}

Bytes DefinitionStep::describe_tags(WallMillis at) const {
  if (definition_->carried_tags.empty()) return {};
  const DeviceTags tags = tags_at(at);
  JsonObjectWriter json;
  for (const Bytes& key : definition_->carried_tags) {
    const Bytes* const value = tags.find(key);
    json.text(key, value != nullptr ? BytesView{*value} : BytesView{});
  }
  return json.finish();
}

std::optional<PendingCondition> DefinitionStep::take_lasted() {
  const PendingCondition* const pending = watch.find_pending(definition_->id);
  if (pending == nullptr || (pending->is_unknown && !definition_->is_trip)) return std::nullopt;
  const bool has_lasted =
      sample != nullptr ? sample->stamp.at > pending->deadline(definition_->for_ms)
                        : watch.run_timer(definition_->id, definition_->for_ms, context.uptime);
  if (!has_lasted) return std::nullopt;
  PendingCondition lasted = *pending;
  watch.cancel(definition_->id);
  return lasted;
}

std::optional<WallMillis> DefinitionStep::follow(Truth condition) {
  const std::uint64_t id = definition_->id, duration = definition_->for_ms;
  if (duration == 0) return condition == true ? std::optional{now()} : std::nullopt;
  PendingCondition* pending = watch.find_pending(id);
  const bool is_new = pending == nullptr;
  if (is_new && condition != true) return std::nullopt;
  if (is_new) {
    pending = &watch.alerts.pending.emplace_back(
        PendingCondition{id, now(), false, describe_values(), times_of_values()});
    if (!definition_->is_trip) pending->alert = definition_->name;
    pending->on_id = definition_->on_id;
  }
  const bool time_passes = !sample->repeats_time && sample->kind != SampleNote::Kind::tags;
  const bool is_unknown = !condition.has_value();
  const bool has_changed = suspend_or_resume(*pending, is_unknown, now()) || is_new;
  const WallMillis since = pending->since, deadline = pending->deadline(duration);
  if (condition == false || (condition == true && time_passes && now() >= deadline)) {
    watch.cancel(id);
    return condition == true ? std::optional{since} : std::nullopt;
  }
  if (!has_changed && !time_passes) return std::nullopt;  // Its timer keeps running.
  if (has_changed) watch.has_changed_alerts = true;
  watch.stop_timer(id);
  if (is_unknown) return std::nullopt;
  // An old sample is part of a backlog, whose next samples get more time to arrive.
  const std::uint64_t age = context.wall - std::min(now(), context.wall);
  const std::uint64_t left = deadline - std::min(now(), deadline);
  const std::uint64_t until_batch = watch.batch_due - std::min(watch.batch_due, context.uptime);
  watch.run_timer(id, std::max(std::min(duration, left + age), until_batch), context.uptime);
  return std::nullopt;
}

}  // namespace naru::broker
