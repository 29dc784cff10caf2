// tools/naru/description/description_commands.hpp
//
// `naru export`, `naru diff` and `naru apply`, which keep a broker's definitions in files.
//
// Edge. Lives on the one thread of naru.
#pragma once

#include "tools/naru/cli/exit_code.hpp"

namespace naru::tools {

void add_description_commands(CLI::App& app, Invocation& invocation);

}  // namespace naru::tools
