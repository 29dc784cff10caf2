// broker/session/command/command_ending.hpp
//
// A ledger row stores how its command has ended only in its state and in the text of its result.
// This file writes the results that have such a meaning, and ending_of() decodes them.
//
// No IO. Any thread. The texts are a stored format.
#pragma once

#include "broker/session/command/command_reason.hpp"
#include "broker/session/command/ledger.hpp"

namespace naru::broker {

struct CommandEnding {
  enum class Kind : std::uint8_t {
    open,
    plain,         // The state says all, and the result is the device's own or a reason.
    guard,         // Its guard has rejected it. The result quotes the device's state and tags.
    erased_guard,  // The same, after an erasure has removed the quoted values.
    // It was withdrawn, and its device has replied afterwards. The command keeps its state, so the
    // result carries the time and the state of that reply.
    late_result,
  };

  Kind kind = Kind::open;
  std::optional<WallMillis> reported_at{};       // Set for Kind::late_result.
  std::optional<CommandState> reported_state{};  // Set for Kind::late_result.

  bool is_by_guard() const { return kind == Kind::guard || kind == Kind::erased_guard; }
};

CommandEnding ending_of(const CommandRow& row);
// Returns `none` for an open command, and for one whose final state its device has reported.
CommandReason ending_reason(const CommandRow& row);
// Returns the reason whose sentence is the whole result, or `none`.
CommandReason stored_reason(const CommandRow& row);
// Returns the result of a command that the broker ends.
Bytes reason_result(BytesView text);
bool was_withdrawn(const CommandRow& row);
// Returns true if the command is in this state, or has been.
bool has_step(const CommandRow& row, CommandState state);

// Returns the result as an MQTT client may see it: without the values that a guard has quoted.
BytesView result_for_clients(const CommandRow& row);
// Returns the result that an erasure leaves.
BytesView erased_result(const CommandRow& row);

// Returns the `reason` in the result of Kind::guard.
Bytes guard_reason(BytesView failure);
// Returns true for such a reason, given as a JSON string with its quotes.
bool is_guard_reason(BytesView json);
// Returns the result of Kind::late_result. `result` is the device's own, or empty.
Bytes late_result(WallMillis reported_at, CommandState state, BytesView result);

}  // namespace naru::broker
