// tools/naru/cli/api_command.hpp
//
// Adds subcommands and their arguments, and runs those that only call the API.
//
// Edge. Lives on the one thread of naru.
#pragma once

#include <functional>
#include <memory>

#include "tools/naru/cli/control_client.hpp"
#include "tools/naru/cli/exit_code.hpp"

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace naru::tools {

// For a change that every node must confirm. The broker waits five seconds for each that hangs.
inline constexpr Millis cluster_change_time{60'000};

// Adds a command that only has subcommands.
CLI::App& add_command_group(CLI::App& app, const char* name, const char* help, const char* example);

using ApiRun = std::function<Outcome(ControlClient& broker, bool json)>;

// Makes the invocation find the broker and call `run`. For a command with a callback of its own.
void set_api_run(Invocation& invocation, ApiRun run);

struct ApiCommand {
  const char* name;
  const char* help;
  const char* example;     // After "naru ".
  ApiRun run;              // Not called if a subcommand other than `list` was named.
  const char* notes = "";  // Lines of help before the example.
};
CLI::App& add_api_command(CLI::App& parent, Invocation& invocation, ApiCommand command);

// Adds an argument that must be given and must not be empty.
CLI::Option* add_required(CLI::App& command, const char* name, std::string& value,
                          const std::string& help);

// Adds an argument that may be omitted, but must not be empty. The help shows `type` as its value.
CLI::Option* add_nonempty(CLI::App& command, const char* name, const char* type, std::string& value,
                          const std::string& help);

// Returns a `run` that gets the options as they are after parsing.
template <class Options>
auto with_options(Outcome (*run)(ControlClient&, bool, const Options&),
                  std::shared_ptr<Options> options) {
  return [run, options = std::move(options)](ControlClient& broker, bool json) {
    return run(broker, json, *options);
  };
}

// Prints the answer as JSON, or else the text.
void print_answer(const Json& answer, bool json, std::string_view text);
// Prints the value as JSON, or a row for each of its leaves. Members named *_at are times.
void print_object(const Json& value, bool json);
void warn_of_unreached_nodes(ControlClient& broker, const Json& answer);

}  // namespace naru::tools
