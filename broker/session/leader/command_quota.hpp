// broker/session/leader/command_quota.hpp
//
// Open commands are in memory. These limits keep one device, and large payloads as a whole, from
// taking the memory that the rest of the fleet needs.
//
// No IO. Used on one shard.
#pragma once

#include "broker/session/leader/command_senders.hpp"
#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

inline constexpr std::size_t open_commands_max = 10'000, held_commands_max = 32;  // Of one device.

struct QuotaRefusal {
  Bytes text;
  bool is_passing = true;  // Cleared if the command would not fit even without other open commands.
};

// `device` is what the device's open commands take, with those that are being committed.
// Returns nothing if a new command with a payload of this size has room.
std::optional<QuotaRefusal> check_command_quota(const LaneContext& context, Ledger::Usage device,
                                                std::size_t payload);
// The same for a token that is limited to command names. `token` is its usage of the device.
std::optional<QuotaRefusal> check_token_quota(const LaneContext& context,
                                              CommandSenders::Usage token, std::size_t payload);
// Returns why the commands that campaigns have yet to make for the whole cluster, with the new one,
// have no room, or an empty string. This shard's lanes stand for all.
Bytes check_campaign_quota(const LaneContext& context, std::uint64_t bytes, bool is_limited);
// The same for a device's result, which gets twice the room.
Bytes check_result_quota(const LaneContext& context, Ledger::Usage device, std::size_t result);

}  // namespace naru::broker
