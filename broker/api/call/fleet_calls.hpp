// broker/api/call/fleet_calls.hpp
//
// Calls about many devices at once. Each is split by the nodes that lead the devices' lanes, and
// returns nothing if one of them did not answer or no longer leads a lane. It may then have taken
// effect in part; repeating it is harmless.
//
// Coroutines on shard 0. Another node answers through POST /v1/internal/fleet.
#pragma once

#include "broker/net/http/reply.hpp"
#include "broker/session/command/campaign_row.hpp"
#include "broker/session/command/command_sender.hpp"
#include "broker/session/command/ledger.hpp"

namespace naru::broker {

inline constexpr std::size_t selected_id_bytes = 256;

// Sends a request of fleet_answers.hpp to the leader of one lane.
awaitable<std::optional<Json>> call_leader(Control* control, std::size_t lane, Json call);
// Sends it for all lanes, a few at a time. An answer is empty if its node did not give it.
awaitable<std::vector<std::optional<Json>>> call_all_leaders(Control* control, Json call);

// Returns the sorted ids that match the pattern, and whose state satisfies `condition` unless that
// is empty. Ids that cannot take commands are left out. It stops after more than `limit` ids.
awaitable<std::optional<std::vector<Bytes>>> select_devices(Control* control, Bytes pattern,
                                                            Bytes condition, std::size_t limit);

struct CommandCounts {
  std::vector<std::uint64_t> by_state = std::vector<std::uint64_t>(command_state_count);
  std::uint64_t scanned = 0;  // A measure of what the count has cost.
};
// Counts the commands with this id of all devices.
awaitable<std::optional<CommandCounts>> count_commands(Control* control, Bytes id);

struct CommandBatch {
  // `withdraw` cancels a command unless its device has acknowledged it.
  enum class Action : std::uint8_t { read, send, withdraw };
  Action action = Action::read;
  Bytes id;
  Bytes request;  // To send: the JSON of a command, whose id is ignored.
  std::vector<Bytes> devices;
  CommandSender sender{};  // To send.
};
struct CommandOutcome {
  CommandState state = CommandState::queued;
  WallMillis at = 0;
  Bytes result;  // JSON; empty if there is none, or if it exceeds 1 KiB.
};
// In the order of the devices; empty where a device has no such command.
using CommandOutcomes = std::vector<std::optional<CommandOutcome>>;
// Returns the committed commands after the action.
awaitable<std::optional<CommandOutcomes>> apply_batch(Control* control, CommandBatch batch);

// Returns those of the ids that are no known device, sorted.
awaitable<std::optional<std::vector<Bytes>>> find_unknown_devices(Control* control,
                                                                  std::vector<Bytes> ids);

// Returns why the ACLs keep the topic from a client that is connected to that node, or an empty
// string. Node 0 is this one.
awaitable<std::optional<Bytes>> find_read_denial(Control* control, std::uint16_t node,
                                                 Bytes client_id, Bytes topic);

}  // namespace naru::broker
