// tools/naru/admin/status_command.cpp: `naru status`.
#include <CLI/CLI.hpp>
#include <algorithm>

#include "tools/naru/admin/status_text.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/cli/time_argument.hpp"

namespace naru::tools {
namespace {

Outcome run_status(ControlClient& broker, bool json) {
  const auto status = broker.get("/v1/status");
  if (!status) return status.error();
  if (output_shape(json) == Shape::aligned) {
    // The status is still useful without the members.
    const auto nodes = broker.get("/v1/nodes");
    print(status_text(*status, nodes ? *nodes : Json()));
  } else {
    print_leaves(*status, json);
  }
  return ExitCode::done;
}

}  // namespace

void add_status_command(CLI::App& app, Invocation& invocation) {
  add_api_command(app, invocation,
                  {"status", "Show the broker's health and activity",
                   "status\n\n"
                   "Prints a summary on a terminal, and every counter in a pipe or with --json.",
                   run_status});
}

}  // namespace naru::tools
