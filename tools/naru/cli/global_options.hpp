// tools/naru/cli/global_options.hpp
//
// The options that may stand before or after any command. A command obeys each one or refuses it.
//
// Edge: reads the environment and the saved contexts. Lives on the one thread of naru.
#pragma once

#include "tools/naru/cli/exit_code.hpp"

namespace CLI {
class App;
}

namespace naru::tools {

void add_global_options(CLI::App& app, Invocation& invocation);

// Call after parsing. Fails for an option that the named command would ignore. If the command calls
// the API and a context applies, fills `invocation.api` from that context.
Result<void> settle_global_options(CLI::App& app, Invocation& invocation);

}  // namespace naru::tools
