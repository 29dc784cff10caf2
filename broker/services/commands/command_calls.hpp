// broker/services/commands/command_calls.hpp
//
// Calls about the commands of many devices. One that returns nothing has not reached all its lanes,
// and may have taken effect in part.
//
//   op       request                                 answer
//   select   pattern, condition                      ids, left_out (not from release 0.5.0)
//   count    id                                      counts by state, scanned
//   batch    action, id, request, devices, sender    outcomes: null or [state, at, result] each
//
// A batch with `find_unknown` also gets `unknown`: the places of the ids that are no known device.
// Release 2269cbe4 ignores that field. Coroutines on shard 0.
#pragma once

#include "broker/calls/fleet_calls.hpp"
#include "broker/session/command/campaign_row.hpp"
#include "broker/session/command/command_sender.hpp"

namespace naru::broker {

inline constexpr std::size_t selected_id_bytes = 256;

struct DeviceSelection {
  std::vector<Bytes> ids;
  // The number of devices for which the condition is unknown. Empty if none was evaluated.
  std::optional<std::uint64_t> left_out{};
};
// Returns the sorted ids that match the pattern, and whose state satisfies `condition` unless that
// is empty. Ids that cannot take commands are left out. It stops after more than `limit` ids.
awaitable<std::optional<DeviceSelection>> select_devices(Control* control, Bytes pattern,
                                                         Bytes condition, std::size_t limit);

struct CommandCounts {
  std::vector<std::uint64_t> by_state = std::vector<std::uint64_t>(command_state_count);
  LaneGaps gaps{};
};
// Counts the commands with this id of all devices. REQUIRES: is_campaign_command(id).
awaitable<CommandCounts> count_commands(Control* control, Bytes id);

struct CommandBatch {
  // `withdraw` cancels a command unless its device has acknowledged it.
  enum class Action : std::uint8_t { read, send, withdraw, pause, resume };
  Action action = Action::read;
  Bytes id;
  Bytes request;  // To send: the JSON of a command, whose id is ignored.
  std::vector<Bytes> devices;
  CommandSender sender{};  // To send.
};
struct CommandOutcome {
  CommandState state = CommandState::queued;
  WallMillis at = 0;
  Bytes result;  // JSON; empty if there is none, if it exceeds 1 KiB, or after `send`.
};
// In the order of the devices; empty where a device has no such command.
using CommandOutcomes = std::vector<std::optional<CommandOutcome>>;
// Returns the committed commands after the action.
awaitable<std::optional<CommandOutcomes>> apply_batch(Control* control, CommandBatch batch);

// Sends each leader the call with its own `devices`, and returns their `outcomes` in the order of
// the ids. REQUIRES: the ids outlive the call.
awaitable<std::optional<Json>> call_for_devices(Control* control, std::span<const Bytes> ids,
                                                Json call, FleetHandler serve);

// Returns those of the ids that are no known device, sorted.
awaitable<std::optional<std::vector<Bytes>>> find_unknown_devices(Control* control,
                                                                  std::vector<Bytes> ids);

// A leader's side of these calls.
Answer answer_command_call(Control* control, Json call);

}  // namespace naru::broker
