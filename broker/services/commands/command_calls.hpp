// broker/services/commands/command_calls.hpp
//
// Calls about the commands of many devices. One that returns nothing has not reached all its lanes,
// and may have taken effect in part.
//
// Coroutines on shard 0.
#pragma once

#include <array>
#include <tuple>

#include "broker/calls/lane_calls.hpp"
#include "broker/calls/lane_visit.hpp"
#include "broker/calls/wire_fields.hpp"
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

// Returns those of the ids that are no known device, sorted.
awaitable<std::optional<std::vector<Bytes>>> find_unknown_devices(Control* control,
                                                                  std::vector<Bytes> ids);

// ---- the calls between nodes

struct SelectDevices {
  static constexpr BytesView op = "select";
  struct Request {
    Bytes pattern, condition;
    LaneList lanes{};
    NARU_WIRE_FIELDS(Request, pattern, condition, lanes)
  };
  struct Reply {
    std::vector<Bytes> ids;
    std::optional<std::uint64_t> left_out;  // Release 0.5.0 does not count them.
    NARU_WIRE_FIELDS(Reply, ids, left_out)
  };
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

struct CountCommands {
  static constexpr BytesView op = "count";
  struct Request {
    Bytes id;
    LaneList lanes{};
    NARU_WIRE_FIELDS(Request, id, lanes)
  };
  struct Reply {
    std::array<std::uint64_t, command_state_count> counts{};
    std::uint64_t scanned = 0;  // Unused, but release 0.5.0 requires it.
    NARU_WIRE_FIELDS(Reply, counts, scanned)
  };
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

struct ApplyBatch {
  static constexpr BytesView op = "batch";
  struct Request {
    CommandBatch::Action action = CommandBatch::Action::read;
    Bytes id{};
    std::optional<Bytes> request{};
    std::optional<Bytes> sender{};       // The row of a CommandSender, in base64.
    std::optional<bool> find_unknown{};  // Release 2269cbe4 ignores it.
    LaneList lanes{};
    std::vector<Bytes> devices{};
    NARU_WIRE_FIELDS(Request, action, id, request, sender, find_unknown, lanes, devices)
  };
  struct Reply {
    // The members of each CommandOutcome.
    std::vector<std::optional<std::tuple<CommandState, WallMillis, Bytes>>> outcomes;
    // With `find_unknown`: the places of the ids that are no known device.
    std::optional<std::vector<std::size_t>> unknown;
    NARU_WIRE_FIELDS(Reply, outcomes, unknown)
  };
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

}  // namespace naru::broker
