// broker/services/commands/stored_command.hpp
//
// A command of the ledger together with its other rows, and its JSON in the API.
//
// ask_command() is called on shard 0 of the device's leader. The rest is pure.
#pragma once

#include "broker/fleet/device/state_condition.hpp"
#include "broker/net/http/json_text.hpp"
#include "broker/services/commands/queued_reason.hpp"
#include "broker/session/command/command_reason.hpp"
#include "broker/session/command/command_sender.hpp"
#include "broker/session/command/ledger.hpp"

namespace naru::broker {

class LaneState;

struct ListedCommand : CommandRow {
  std::optional<CommandGuard> guard;
  CommandSender sender;
  CommandReason code = CommandReason::none;
};

// Runs on the shard that leads the lane.
ListedCommand list_command(ShardCore& core, LaneState& lane, const CommandRow& row);

struct GuardedCommand : ListedCommand {
  QueuedReason reason;
};
using MaybeCommand = std::optional<GuardedCommand>;

// Returns nothing if the device has no command with this id.
awaitable<MaybeCommand> ask_command(Control* control, Bytes device, Bytes id);

Json listed_command_json(const ListedCommand& command);
Json guarded_command_json(const GuardedCommand& command);

}  // namespace naru::broker
