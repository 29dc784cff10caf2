// tools/naru/admin/nodes_command.cpp: `naru nodes`, the cluster as one of its nodes sees it.
#include <memory>

#include <CLI/CLI.hpp>

#include "tools/naru/admin/member_choice.hpp"
#include "tools/naru/admin/nodes_text.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/confirmation.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {
namespace {

struct NodesOptions {
  std::string forgotten;  // The node to remove, or empty.
  bool is_forced = false;
  bool is_wide = false;
  Confirmation confirmation;
};

Outcome run_forget(ControlClient& broker, const NodesOptions& options) {
  const auto member = choose_member(broker, options.forgotten);
  if (!member) return member.error();
  const auto meant = options.confirmation.require(
      broker, member->label +
                  " would be removed permanently; sessions, messages and "
                  "records that no other node has would be lost");
  if (!meant) return meant.error();
  const auto told = broker.call({.method = "DELETE",
                                 .path = "/v1/nodes/" + std::to_string(member->number) +
                                         (options.is_forced ? "?force=true" : "")});
  if (!told) return told.error();
  if (told->contains("replicas")) {
    const bool was_forced = find_member(*told, "forced") == Json(true);
    print(member->label + " was removed" +
          (was_forced
               ? " by force: the nodes restart, and messages that only lost nodes had stored are "
                 "lost\n"
               : ": its replicas are copied to the other nodes where there are enough of them\n"));
    return ExitCode::done;
  }
  print(member->label + " was removed: its " + find_member(*told, "lanes").dump() +
        " lanes restart empty on the other nodes\n");
  return ExitCode::done;
}

Outcome run_nodes(ControlClient& broker, bool json, const NodesOptions& options) {
  if (!options.forgotten.empty()) return run_forget(broker, options);
  if (options.is_forced) print_error("--force is ignored without a node to delete");
  const auto nodes = broker.get("/v1/nodes");
  if (!nodes) return nodes.error();
  const Shape shape = output_shape(json);
  if (shape == Shape::json) {
    print_json(*nodes);
  } else {
    print(nodes_text(*nodes, shape, options.is_wide));
    // Scripts count the lines of the tabular output.
    if (const std::string drained = drained_text(*nodes); shape == Shape::tabs && !drained.empty())
      print_error("drained: " + drained);
    print_cluster_notice(*nodes);
  }
  return ExitCode::done;
}

}  // namespace

void add_nodes_command(CLI::App& app, Invocation& invocation) {
  const auto options = std::make_shared<NodesOptions>();
  CLI::App& command = add_api_command(app, invocation,
                                      {"nodes", "List cluster members and their problems", "nodes",
                                       with_options(run_nodes, options)});
  command.add_option("--forget", options->forgotten, "Same as delete NODE")->type_name("NODE");
  CLI::App& removal = add_api_command(
      command, invocation,
      {"delete", "Remove a permanently lost node", "nodes delete 3",
       with_options(run_nodes, options),
       "Without replication this abandons its data: its lanes restart empty on the other nodes, "
       "and its clients can reconnect.\n"});
  add_required(removal, "node", options->forgotten, "The node's name, address or number");
  for (CLI::App* const each : {&command, &removal}) {
    each->add_flag("--force", options->is_forced,
                   "Remove the node even if the cluster or a lane has no majority without it");
    options->confirmation.add_flag(*each);
  }
  command.add_flag("--wide", options->is_wide, "Print each node's name and version in a pipe too");
}

}  // namespace naru::tools
