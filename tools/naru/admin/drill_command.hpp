// tools/naru/admin/drill_command.hpp
//
// `naru drill`: starts the simulator, a program of its own.
//
// Edge. As in tools/naru/cli/commands.hpp.
#pragma once

#include "tools/naru/cli/commands.hpp"

namespace naru::tools {

void add_drill_command(CLI::App& app, Invocation& invocation);

}  // namespace naru::tools
