// tools/naru/cli/command_words.hpp
//
// Gives every noun the verbs `list` and `delete`, beside the spellings of earlier releases. A
// noun works in the singular and the plural, `ls` means `list`, and a noun without a verb lists.
//
// No IO. Lives on the one thread of naru.
#pragma once

namespace CLI {
class App;
}

namespace naru::tools {

// Call when all commands are added.
void add_common_verbs(CLI::App& app);
// Parses the command line, with `list` after a noun that has no verb. Throws as CLI::App::parse().
void parse_command_line(CLI::App& app, int argc, char** argv);
// Returns true if a subcommand of `noun` was named that runs in its place.
bool has_own_subcommand(const CLI::App& noun);

}  // namespace naru::tools
