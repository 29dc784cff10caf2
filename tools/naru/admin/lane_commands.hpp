// tools/naru/admin/lane_commands.hpp
//
// The commands that move lanes and clients. See tools/naru/cli/commands.hpp.
#pragma once

#include "tools/naru/cli/commands.hpp"

namespace CLI {
class Option;
}

namespace naru::tools {

void add_lane_moves(CLI::App& lanes, Invocation& invocation);  // To `naru lanes`.
void add_cluster_repair_commands(CLI::App& cluster, Invocation& invocation);
void add_drain_command(CLI::App& app, Invocation& invocation);
void add_balance_command(CLI::App& clients, Invocation& invocation);
// Adds --rate, in disconnects a second.
CLI::Option* add_rate_option(CLI::App& command, unsigned& rate, const char* help);

}  // namespace naru::tools
