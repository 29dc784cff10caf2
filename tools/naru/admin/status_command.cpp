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

// The status is still useful without the totals.
void add_cluster_totals(ControlClient& broker, Json& status) {
  if (!status.contains("cluster")) return;
  const auto totals = broker.get("/v1/totals");
  if (totals) status["totals"] = *totals;
}

// Returns the sinks with the counts of all nodes, or null. A gap would only repeat the wait.
Json fetch_cluster_sinks(ControlClient& broker, const Json& status) {
  const Json totals = find_member(status, "totals");
  if (!totals.is_object() || totals.contains("missing") || find_member(status, "sinks").empty())
    return {};
  const auto sinks = broker.get("/v1/sinks");
  return sinks && !sinks->contains("missing") ? find_member(*sinks, "sinks") : Json();
}

Outcome run_status(ControlClient& broker, bool json) {
  auto status = broker.get("/v1/status");
  if (!status) return status.error();
  add_cluster_totals(broker, *status);
  if (output_shape(json) == Shape::aligned) {
    // The status is still useful without the members.
    const auto nodes = broker.get("/v1/nodes");
    if (const Json sinks = fetch_cluster_sinks(broker, *status); sinks.is_array())
      (*status)["totals"]["sinks"] = sinks;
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
