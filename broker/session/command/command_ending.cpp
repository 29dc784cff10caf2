// broker/session/command/command_ending.cpp
#include "broker/session/command/command_ending.hpp"

#include <algorithm>
#include <charconv>

#include "broker/text/json/json_object_writer.hpp"
#include "broker/text/take_prefix.hpp"

namespace naru::broker {
namespace {

constexpr BytesView guard_mark = "guard: ";
constexpr BytesView hidden_guard_result = R"({"reason":"guard: the condition is not met"})";
constexpr BytesView erased_guard_result = R"({"reason":"guard: the values were erased"})";

// The state precedes the device's own result, so the first match is the right one.
std::optional<CommandState> state_in_late_result(BytesView result) {
  constexpr BytesView key = R"("state":")";
  const std::size_t found = result.find(key);
  if (found == BytesView::npos) return std::nullopt;
  result.remove_prefix(found + key.size());
  return command_state(result.substr(0, result.find('"')));
}

}  // namespace

CommandEnding ending_of(const CommandRow& row) {
  using Kind = CommandEnding::Kind;
  if (!has_ended(state_of(row))) return {Kind::open};
  BytesView rest = row.result;
  if (state_of(row) == CommandState::rejected && take_prefix(rest, R"({"reason":)") &&
      is_guard_reason(rest))
    return {row.result == erased_guard_result ? Kind::erased_guard : Kind::guard};
  WallMillis time = 0;
  if (was_withdrawn(row) && take_prefix(rest, R"({"reported_at":)") &&
      std::from_chars(rest.data(), rest.data() + rest.size(), time).ec == std::errc{})
    return {Kind::late_result, time, state_in_late_result(rest)};
  return {Kind::plain};
}

CommandReason stored_reason(const CommandRow& row) {
  BytesView text = row.result;
  if (!take_prefix(text, R"({"reason":")") || !text.ends_with("\"}")) return CommandReason::none;
  text.remove_suffix(2);
  for (std::size_t number = 0; number < command_reason_count; ++number) {
    const auto reason = static_cast<CommandReason>(number);
    if (text == sentence(reason)) return reason;
  }
  return CommandReason::none;
}

CommandReason ending_reason(const CommandRow& row) {
  using enum CommandReason;
  const CommandEnding ending = ending_of(row);
  if (ending.kind == CommandEnding::Kind::open) return none;
  if (ending.kind == CommandEnding::Kind::late_result) return already_sent;
  if (ending.is_by_guard()) return guard_failed;
  const CommandState state = state_of(row);
  // A state that the device reports always follows the step `delivered`.
  const bool is_delivered = has_step(row, CommandState::delivered);
  if (state == CommandState::succeeded || (device_may_report(state) && is_delivered)) return none;
  if (state == CommandState::superseded) return newer_command;
  if (const CommandReason stored = stored_reason(row); stored != none) return stored;
  if (state == CommandState::cancelled) return requested;
  if (state != CommandState::expired) return undeliverable;
  return is_delivered || has_step(row, CommandState::sent) ? no_reply : none;
}

Bytes reason_result(BytesView text) {
  JsonObjectWriter result;
  result.text("reason", text);
  return result.finish();
}

bool has_step(const CommandRow& row, CommandState state) {
  return std::ranges::count(row.steps, state, &storage::CommandStep::state) != 0;
}

bool was_withdrawn(const CommandRow& row) {
  return state_of(row) == CommandState::cancelled || state_of(row) == CommandState::superseded;
}

BytesView result_for_clients(const CommandRow& row) {
  return ending_of(row).is_by_guard() ? hidden_guard_result : BytesView{row.result};
}

BytesView erased_result(const CommandRow& row) {
  return ending_of(row).is_by_guard() ? erased_guard_result : BytesView{};
}

Bytes guard_reason(BytesView failure) { return Bytes{guard_mark}.append(failure); }

bool is_guard_reason(BytesView json) {
  return take_prefix(json, "\"") && json.starts_with(guard_mark);
}

Bytes late_result(WallMillis reported_at, CommandState state, BytesView result) {
  JsonObjectWriter outcome;
  outcome.number("reported_at", reported_at);
  outcome.text("reason", sentence(CommandReason::already_sent));
  outcome.text("state", name(state));
  if (!result.empty()) outcome.raw("result", result);
  return outcome.finish();
}

}  // namespace naru::broker
