// broker/session/leader/command_quota.hpp
//
// The ledger is in memory until command_retention has passed. These limits keep one device, and
// large payloads as a whole, from taking the memory that the rest of the fleet needs.
//
// No IO. Used on one shard.
#pragma once

#include "broker/session/leader/command_senders.hpp"
#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

inline constexpr std::size_t open_commands_max = 10'000, held_commands_max = 32;  // Of one device.

// `device` is what the device's open commands take, with those that are being committed.
// Returns why a new command with a payload of this size is refused, or an empty string.
Bytes check_command_quota(const LaneContext& context, Ledger::Usage device, std::size_t payload);
// The same for a token that is limited to command names. `token` is its usage of the device.
Bytes check_token_quota(const LaneContext& context, CommandSenders::Usage token,
                        std::size_t payload);
// Returns true if a command with this payload fits every quota once all other commands have ended.
bool fits_empty_quotas(const ShardSettings& settings, std::size_t payload);
// As check_command_quota(), for the commands that campaigns have yet to make for the whole cluster,
// with the new one. This shard's lanes stand for all.
Bytes check_campaign_quota(const LaneContext& context, std::uint64_t bytes, bool is_limited);
// The same for a device's result, which gets twice the room.
Bytes check_result_quota(const LaneContext& context, Ledger::Usage device, std::size_t result);

}  // namespace naru::broker
