// tools/naru/cli/context_choice.hpp
//
// Decides whether a saved context names the broker. The first of these that is set counts: --url,
// --socket or --context; $NARU_URL; $NARU_SOCKET; $NARU_CONTEXT; the selected context.
//
// Edge: reads the environment and the saved contexts. Lives on the one thread of naru.
#pragma once

#include <string>

#include "tools/naru/cli/exit_code.hpp"

namespace naru::tools {

// Returns the variable that takes precedence over the selected context, or an empty string.
std::string overriding_variable();

// Returns the context of a command without options. It is empty if none applies, or if the file
// cannot be read.
std::string default_context_name();

// Fills `api` from the context that applies, if one does. Fails if the broker or the token that the
// caller means is in doubt.
Result<void> apply_context(ApiOptions& api);

}  // namespace naru::tools
