// broker/fleet/device/state_condition.cpp
#include "broker/fleet/device/state_condition.hpp"

#include <algorithm>

#include "broker/fleet/device/path_text.hpp"
#include "broker/rules/evidence.hpp"
#include "broker/rules/functions.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t shown_value_bytes = 64;

Bytes values_text(const std::vector<JsonPath>& paths, std::span<const JsonSpan> values) {
  Bytes text;
  for (std::size_t i = 0; i < paths.size(); ++i) {
    text.append(i == 0 ? ": " : ", ").append(path_text(paths[i])).append(" is ");
    if (values[i].kind == JsonSpan::Kind::missing) {
      text += "not reported";
    } else {
      text += values[i].raw.size() <= shown_value_bytes ? values[i].raw : "a long value";
    }
  }
  return text;
}

// Returns the position and tags that a condition has read, to follow values_text().
Bytes context_text(const FieldList& fields, const std::optional<CurrentFix>& fix,
                   const Bytes* tags_row) {
  Bytes text;
  if (fix)
    text = ", the position is " + std::to_string(fix->point.lat) + " " +
           std::to_string(fix->point.lon);
  for (const Bytes& key : fields.tags()) {
    const DeviceTags tags = decode_tags(tags_row);
    const Bytes* const value = tags.find(key);
    text.append(", the tag ")
        .append(key)
        .append(value == nullptr ? " is not set" : " is '" + *value + "'");
  }
  if (!text.empty() && fields.paths().empty()) text[0] = ':';
  return text;
}

// NOLINTNEXTLINE(misc-no-recursion): bounded by expression_nodes_max.
bool encodes_payload(const Expression::Node& node) {
  return (node.function != nullptr && node.function->name.starts_with("payload_")) ||
         std::ranges::any_of(node.operands, encodes_payload);
}

// What a guard demands of each value that it reads.
struct Freshness {
  WallMillis now = 0, connected_at = 0;
  std::uint64_t max_age_s = 0;

  // Returns the fault, to follow the value's name, or an empty string.
  Bytes check(WallMillis at, bool is_unfit) const {
    if (is_unfit) {
      return " is not known: a later report was not merged, its report has waited or was resent, "
             "its bridge has since reconnected or dropped a message, or the device's clock is "
             "wrong";
    }
    if (at > now + clock_tolerance) return " is not known: its time is ahead of this node's clock";
    if (at < connected_at) return " was measured before the device last connected";
    const WallMillis age = now - std::min(now, at);
    if (max_age_s == 0 || age <= max_age_s * 1000) return {};
    return " was reported " + std::to_string(age / 1000) + " s ago, and max_age_s is " +
           std::to_string(max_age_s);
  }
};

// Returns words about the device's clock if the value of this time came with the last report, and
// would be fresh by that report's arrival. Otherwise it returns an empty string.
Bytes explain_lag(const Freshness& freshness, const StateSection& reported, WallMillis at,
                  WallMillis reported_at) {
  constexpr WallMillis lag_min = 2'000;
  if (at + lag_min > reported_at || reported.has_newer({}, at) ||
      !freshness.check(reported_at, false).empty())
    return {};
  return "; the last report arrived " +
         std::to_string((freshness.now - std::min(freshness.now, reported_at)) / 1000) +
         " s ago, so it has waited or the device's clock is " +
         std::to_string((reported_at - at) / 1000) + " s behind";
}

// An array is one leaf, so the path ends before its first index.
Bytes leaf_path_of_field(const JsonPath& path) {
  Bytes text;
  for (const JsonStep& step : path) {
    const Bytes* const name = std::get_if<Bytes>(&step);
    if (name == nullptr) break;
    text.append(*name).push_back('\0');
  }
  return text;
}

}  // namespace

Result<StateCondition> StateCondition::parse(BytesView text) {
  StateCondition condition;
  auto expression = parse_state_expression(text, condition.fields_);
  if (!expression) return expression.error();
  condition.expression_ = std::move(*expression);
  if (encodes_payload(condition.expression_.root())) condition.fields_.place_of({});
  return condition;
}

Bytes StateCondition::check(BytesView device, const StateSection& reported,
                            const ConditionContext& context, bool is_strict) const {
  Bytes failure;
  evaluate(device, reported, context, is_strict, &failure);
  return failure;
}

std::optional<bool> StateCondition::evaluate(BytesView device, const StateSection& reported,
                                             const ConditionContext& context, bool is_strict,
                                             Bytes* failure) const {
  Texts texts;
  std::vector<JsonSpan> values;
  values.reserve(fields_.paths().size());
  BytesView whole;
  for (const JsonPath& path : fields_.paths()) {
    values.push_back(read_state_field(reported.leaves(), path, texts));
    if (path.empty()) whole = values.back().raw;
  }
  const auto fix = fields_.reads_position() ? context.current_fix(reported.leaves()) : std::nullopt;
  DeviceScope scope{device, context, fix ? std::optional{fix->point} : std::nullopt, is_strict};
  scope.set_payload(whole);
  const std::optional<bool> holds = scope.test(expression_, values);
  if (holds == true || failure == nullptr) return holds;
  *failure = scope.fault().value_or(Bytes{expression_.text()} + " does not hold" +
                                    values_text(fields_.paths(), values) +
                                    context_text(fields_, fix, context.tags_row));
  return holds;
}

GuardReading StateCondition::check_values(const StateSection& reported, WallMillis now,
                                          std::uint64_t max_age_s, WallMillis connected_at,
                                          const ConditionContext& context) const {
  const Freshness freshness{now, connected_at, max_age_s};
  std::optional<WallMillis> oldest_at;
  for (const JsonPath& path : fields_.paths()) {
    Texts texts;
    const std::optional<WallMillis> at = reported.time_of(path);
    if (!at || read_state_field(reported.leaves(), path, texts).kind == JsonSpan::Kind::missing)
      return {path_text(path) + " is not reported"};
    const Bytes fault = freshness.check(*at, reported.is_unfit(path));
    if (!fault.empty())
      return {path_text(path) + fault + explain_lag(freshness, reported, *at, context.reported_at)};
    oldest_at = std::min(*at, oldest_at.value_or(*at));
  }
  if (!fields_.reads_position()) return {{}, oldest_at};
  const auto fix = context.current_fix(reported.leaves());
  if (!fix) return {"the position is not known: the device has no fix"};
  for (const StateLeaf* const leaf : {fix->latitude, fix->longitude}) {
    const Bytes fault = freshness.check(leaf->at, !leaf->is_fit);
    if (!fault.empty())
      return {"the position" + fault +
              explain_lag(freshness, reported, leaf->at, context.reported_at)};
    oldest_at = std::min(leaf->at, oldest_at.value_or(leaf->at));
  }
  return {{}, oldest_at};
}

GuardReading check_guard(const CommandGuard& guard, BytesView device, const StateSection& reported,
                         WallMillis now, WallMillis connected_at, const ConditionContext& context) {
  const auto condition = StateCondition::parse(guard.condition);
  if (!condition) return {condition.error().text};
  if (Bytes unknown = check_zone_references(condition->fields(), context.zones); !unknown.empty())
    return {std::move(unknown)};
  // Without this, `speed != 5` would hold for a device that has never reported its speed.
  GuardReading reading =
      condition->check_values(reported, now, guard.max_age_s, connected_at, context);
  if (reading.failure.empty()) reading.failure = condition->check(device, reported, context, true);
  return reading;
}

void add_condition_times(BytesView condition, const StateLeaves& reported,
                         MeasurementTimes& times) {
  const auto parsed = StateCondition::parse(condition);
  if (!parsed) return;
  for (const JsonPath& field : parsed->fields().paths()) {
    const Bytes path = leaf_path_of_field(field);
    auto leaf = std::ranges::lower_bound(reported, path, {}, &StateLeaf::path);
    for (; leaf != reported.end() && leaf->path.starts_with(path); ++leaf) times.add(leaf->at);
  }
  if (!parsed->fields().reads_position()) return;
  if (const auto fix = find_current_fix(reported)) {
    times.add(fix->latitude->at);
    times.add(fix->longitude->at);
  }
}

}  // namespace naru::broker
