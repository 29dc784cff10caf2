// tools/naru/admin/lane_commands.hpp
//
// The commands by which lanes change their home. See tools/naru/cli/commands.hpp.
#pragma once

#include "tools/naru/cli/commands.hpp"

namespace naru::tools {

void add_lane_moves(CLI::App& lanes, Invocation& invocation);  // To `naru lanes`.
void add_cluster_repair_commands(CLI::App& cluster, Invocation& invocation);
void add_drain_command(CLI::App& app, Invocation& invocation);

}  // namespace naru::tools
