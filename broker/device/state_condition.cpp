// broker/device/state_condition.cpp
#include "broker/device/state_condition.hpp"

#include <algorithm>
#include <array>

#include "broker/rules/expression_parser.hpp"
#include "broker/rules/report_note.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t condition_bytes_max = 1'024, shown_value_bytes = 64;

Bytes path_text(const JsonPath& path) {
  Bytes text;
  for (const JsonStep& step : path) {
    if (const Bytes* const name = std::get_if<Bytes>(&step)) {
      text.append(text.empty() ? "" : ".").append(*name);
    } else {
      text += "[" + std::to_string(std::get<std::size_t>(step)) + "]";
    }
  }
  return text.empty() ? "the state" : text;
}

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

}  // namespace

Result<StateCondition> StateCondition::parse(BytesView text) {
  const auto fail = [](const Bytes& why) { return Error{Errc::invalid, why}; };
  if (text.size() > condition_bytes_max) return fail("it is longer than 1,024 bytes");
  StateCondition condition;
  ExpressionParser parser{text, condition.fields_};
  condition.expression_ = parser.expression();
  parser.end();
  if (const auto& fault = parser.fault()) return fail(fault->text);
  if (condition.fields_.fault_in_sink()) return fail("it can read only the state and client_id");
  if (condition.fields_.paths().size() > scan_paths_max) return fail("it reads too many fields");
  return condition;
}

Bytes StateCondition::check(BytesView device, const StateSection& reported, bool is_strict) const {
  const Bytes json = values_json(reported.leaves());
  std::array<JsonSpan, scan_paths_max> found;
  const std::span<JsonSpan> values{found.data(), fields_.paths().size()};
  if (!scan_json(json, fields_.paths(), values)) return "the state is not valid JSON";
  storage::MessageView message;
  message.sender = device;
  message.payload = json;
  Texts texts;
  Scope scope{message, values, texts};
  scope.is_strict = is_strict;
  const Value value = expression_.evaluate(scope);
  if (scope.fault) return *scope.fault;
  if (value.kind == Value::Kind::boolean && value.truth) return {};
  return Bytes{expression_.text()} + " does not hold" + values_text(fields_.paths(), values);
}

Bytes StateCondition::check_values(const StateSection& reported, WallMillis now,
                                   std::uint64_t max_age_s, WallMillis connected_at) const {
  const Bytes json = values_json(reported.leaves());
  std::array<JsonSpan, scan_paths_max> found;
  const std::span<JsonSpan> values{found.data(), fields_.paths().size()};
  if (!scan_json(json, fields_.paths(), values)) return "the state is not valid JSON";
  for (std::size_t i = 0; i < values.size(); ++i) {
    const JsonPath& path = fields_.paths()[i];
    const std::optional<WallMillis> at = reported.time_of(path);
    if (!at || values[i].kind == JsonSpan::Kind::missing)
      return path_text(path) + " is not reported";
    if (reported.is_unfit(path)) {
      return path_text(path) +
             " is not known: a later report was not merged, its report was resent, or the device's "
             "clock is wrong";
    }
    if (*at > now + ReportNote::clock_tolerance)
      return path_text(path) + " is not known: its time is ahead of this node's clock";
    if (*at < connected_at)
      return path_text(path) + " was measured before the device last connected";
    const WallMillis age = now - std::min(now, *at);
    if (max_age_s == 0 || age <= max_age_s * 1000) continue;
    return path_text(path) + " was reported " + std::to_string(age / 1000) +
           " s ago, and max_age_s is " + std::to_string(max_age_s);
  }
  return {};
}

Bytes check_guard(const CommandGuard& guard, BytesView device, const StateSection& reported,
                  WallMillis now, WallMillis connected_at) {
  const auto condition = StateCondition::parse(guard.condition);
  if (!condition) return condition.error().text;
  // Without this, `speed != 5` would hold for a device that has never reported its speed.
  const Bytes reason = condition->check_values(reported, now, guard.max_age_s, connected_at);
  return reason.empty() ? condition->check(device, reported, true) : reason;
}

}  // namespace naru::broker
