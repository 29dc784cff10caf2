// tools/naru/cli/command_words.hpp
//
// Gives every noun the verbs `list` and `delete`, beside the spellings of earlier releases.
//
// No IO. Lives on the one thread of naru.
#pragma once

namespace CLI {
class App;
}

namespace naru::tools {

// Call when all commands are added.
void add_common_verbs(CLI::App& app);
// Returns true if a subcommand of `noun` was named that runs in its place.
bool has_own_subcommand(const CLI::App& noun);

}  // namespace naru::tools
