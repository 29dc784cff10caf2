// tools/naru/cli/stop_signal.hpp
//
// Lets a command end in order at SIGINT or SIGTERM.
//
// Edge. Lives on the one thread of naru.
#pragma once

namespace naru::tools {

// From now on, these signals do not end the process.
void catch_stop_signals();
bool has_stop_signal();

}  // namespace naru::tools
