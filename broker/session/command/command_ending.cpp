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
  outcome.text("reason", "the device already had the command");
  outcome.text("state", name(state));
  if (!result.empty()) outcome.raw("result", result);
  return outcome.finish();
}

}  // namespace naru::broker
