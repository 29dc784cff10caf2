// tools/naru/cli/api_command.hpp
//
// What the subcommands share that only call the API.
//
// Edge. Lives on the one thread of naru.
#pragma once

#include <functional>
#include <memory>

#include "tools/naru/cli/control_client.hpp"
#include "tools/naru/cli/exit_code.hpp"

namespace CLI {
class App;
}

namespace naru::tools {

// For a change that every node must confirm. The broker waits five seconds for each that hangs.
inline constexpr Millis cluster_change_time{60'000};

// Adds a command that only has subcommands.
CLI::App& add_command_group(CLI::App& app, const char* name, const char* help, const char* example);

struct ApiCommand {
  const char* name;
  const char* help;
  const char* example;  // After "naru ".
  std::function<Outcome(ControlClient& broker, bool json)> run;
};
CLI::App& add_api_command(CLI::App& parent, Invocation& invocation, ApiCommand command);

// Returns a `run` that gets the options as they are after parsing.
template <class Options>
auto with_options(Outcome (*run)(ControlClient&, bool, const Options&),
                  std::shared_ptr<Options> options) {
  return [run, options = std::move(options)](ControlClient& broker, bool json) {
    return run(broker, json, *options);
  };
}

// Prints the value as JSON, or a row for each of its leaves. Members named *_at are times.
void print_object(const Json& value, bool json);
void warn_of_unreached_nodes(const Json& answer);

}  // namespace naru::tools
