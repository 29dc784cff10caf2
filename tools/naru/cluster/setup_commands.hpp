// tools/naru/cluster/setup_commands.hpp
//
// `naru cluster create`, `join` and `token`. See tools/naru/cli/commands.hpp.
#pragma once

#include "tools/naru/cli/commands.hpp"

namespace naru::tools {

void add_cluster_setup_commands(CLI::App& cluster, Invocation& invocation);

}  // namespace naru::tools
