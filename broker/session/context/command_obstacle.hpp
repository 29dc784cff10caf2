// broker/session/context/command_obstacle.hpp
//
// Explains why a client's subscriptions bring it no commands. No IO. Any thread.
#pragma once

#include <span>

#include "broker/mqtt/command_address.hpp"
#include "broker/session/context/shard_settings.hpp"
#include "storage/tables/session_records.hpp"

namespace naru::broker {

// Returns nothing unless the broker sends commands on this topic.
std::optional<CommandAddress> parse_command_address(const ShardSettings& settings, BytesView topic);

// Returns a sentence if the client takes no commands although a filter seems meant for them: with
// QoS 0, shared, under a mount_point or for another device. Otherwise returns an empty string.
Bytes find_mistaken_filter(const ShardSettings& settings,
                           std::span<const storage::FilterRow> filters, BytesView client_id);

// Returns a sentence if the client would not get this command, and otherwise an empty string.
Bytes find_command_obstacle(const ShardSettings& settings,
                            std::span<const storage::FilterRow> filters, BytesView client_id,
                            CommandAddress command);

}  // namespace naru::broker
