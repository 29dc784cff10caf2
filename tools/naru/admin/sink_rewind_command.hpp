// tools/naru/admin/sink_rewind_command.hpp
//
// `naru sinks rewind`, which makes a sink send its records again from a time.
#pragma once

#include "tools/naru/cli/api_command.hpp"

namespace naru::tools {

void add_sink_rewind_command(CLI::App& sinks, Invocation& invocation);

}  // namespace naru::tools
