// broker/services/commands/stored_command.cpp
#include "broker/services/commands/stored_command.hpp"

#include <nlohmann/json.hpp>

#include "broker/calls/ask.hpp"
#include "broker/services/commands/command_request.hpp"
#include "broker/session/leader/lane_commands.hpp"
#include "broker/shard/shard_core.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

ListedCommand list_command(ShardCore& core, LaneState& lane, const CommandRow& row) {
  return {row, LaneGuards::find(lane, row), CommandSenders::find(lane, row),
          core.lanes().commands().delays().find(lane, row)};
}

awaitable<MaybeCommand> ask_command(Control* control, Bytes device, Bytes id) {
  const std::uint16_t shard = control->shard_of(device);
  Question<MaybeCommand> question = [device = std::move(device),
                                     id = std::move(id)](ShardCore& core) -> MaybeCommand {
    LaneState& lane = core.lanes().lane(cluster::lane_of(device));
    const CommandRow* const row = lane.ledger().find(device, id);
    if (row == nullptr) return std::nullopt;
    return GuardedCommand{list_command(core, lane, *row), find_queued_reason(core, *row)};
  };
  return ask(control, shard, std::move(question));
}

Json listed_command_json(const ListedCommand& command) {
  Json json = command_json(command, command.sender, command.code);
  if (command.guard) json["guard"]["condition"] = command.guard->condition;
  if (command.guard && command.guard->max_age_s != 0)
    json["guard"]["max_age_s"] = command.guard->max_age_s;
  if (command.guard && command.guard->max_age_s == 0) json["guard"]["any_age"] = true;
  if (command.guard && command.guard->waits) json["guard"]["wait"] = true;
  if (command.guard && command.guard->for_s != 0) json["guard"]["for_s"] = command.guard->for_s;
  return json;
}

Json guarded_command_json(const GuardedCommand& command) {
  Json json = listed_command_json(command);
  if (command.reason.text.empty()) return json;
  json["queued_reason"] = command.reason.text;
  // A cause that is known need not wait for CommandDelays::ack_wait.
  if (command.code == CommandReason::none && state_of(command) <= CommandState::sent) {
    const bool is_sent = state_of(command) == CommandState::sent;
    json["reason_code"] = name(is_sent ? CommandReason::unacknowledged : CommandReason::blocked);
  }
  return json;
}

}  // namespace naru::broker
