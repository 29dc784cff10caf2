// tools/naru/admin/trace_command.hpp
//
// `naru clients trace` prints the packets of one client while it runs.
#pragma once

#include "tools/naru/cli/api_command.hpp"

namespace naru::tools {

void add_trace_command(CLI::App& clients, Invocation& invocation);

}  // namespace naru::tools
