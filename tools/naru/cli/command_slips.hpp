// tools/naru/cli/command_slips.hpp
//
// Explains a command line that could not be parsed, and suggests the nearest word.
//
// No IO. Lives on the one thread of naru.
#pragma once

#include <string>

namespace CLI {
class App;
}

namespace naru::tools {

// Returns the last command that was named. A missing or unknown word comes after it.
CLI::App& last_named(CLI::App& app);
// Returns the words that select the command, such as "naru clients kick".
std::string path_of(const CLI::App& app);
std::string no_such_command(const CLI::App& parent, const std::string& word);
// Each returns an empty string if the fault is of another kind.
std::string fault_of_command(CLI::App& app, bool asked_for_help);
std::string fault_of_option(CLI::App& app);

}  // namespace naru::tools
