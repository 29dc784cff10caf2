// tools/naru/admin/nodes_command.cpp: `naru nodes`, the cluster as one of its nodes sees it.
#include <memory>

#include <CLI/CLI.hpp>

#include "tools/naru/admin/nodes_text.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/confirmation.hpp"
#include "tools/naru/cli/control_client.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {
namespace {

Outcome run_forget(const Invocation& invocation, const std::string& number, bool is_forced,
                   const Confirmation& confirmation) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const auto meant = confirmation.require("node " + number +
                                          " would be removed permanently; sessions, messages and "
                                          "records that no other node has would be lost");
  if (!meant) return meant.error();
  const auto told = broker->call(
      {.method = "DELETE",
       .path = "/v1/nodes/" + percent_encode(number) + (is_forced ? "?force=true" : "")});
  if (!told) return told.error();
  if (told->contains("replicas")) {
    const bool was_forced = find_member(*told, "forced") == Json(true);
    print("node " + number + " was removed" +
          (was_forced
               ? " by force: the nodes restart, and messages that only lost nodes had stored are "
                 "lost\n"
               : ": its replicas are copied to the other nodes where there are enough of them\n"));
    return ExitCode::done;
  }
  print("node " + number + " was removed: its " + find_member(*told, "lanes").dump() +
        " lanes restart empty on the other nodes\n");
  return ExitCode::done;
}

Outcome run_nodes(const Invocation& invocation, bool is_wide) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const auto nodes = broker->get("/v1/nodes");
  if (!nodes) return nodes.error();
  const Shape shape = output_shape(invocation.json);
  if (shape == Shape::json) {
    print_json(*nodes);
  } else {
    print(nodes_text(*nodes, shape, is_wide));
    print_cluster_notice(*nodes);
  }
  return ExitCode::done;
}

}  // namespace

void add_nodes_command(CLI::App& app, Invocation& invocation) {
  CLI::App* command = app.add_subcommand("nodes", "List cluster members and their problems");
  const auto number = std::make_shared<std::string>();
  command
      ->add_option(
          "--forget", *number,
          "Remove a permanently lost node. Without replication this abandons its data: its "
          "lanes restart empty on the other nodes, and its clients can reconnect")
      ->type_name("NUMBER");
  const auto is_forced = std::make_shared<bool>(false);
  command->add_flag("--force", *is_forced,
                    "Remove the node even if the cluster or a lane has no majority without it");
  const auto is_wide = std::make_shared<bool>(false);
  command->add_flag("--wide", *is_wide, "Print each node's name and version in a pipe too");
  const auto confirmation = std::make_shared<Confirmation>();
  confirmation->add_flag(*command);
  command->footer("Example: naru nodes");
  command->callback([&invocation, number, is_forced, is_wide, confirmation] {
    invocation.run = [&invocation, number, is_forced, is_wide, confirmation] {
      return number->empty() ? run_nodes(invocation, *is_wide)
                             : run_forget(invocation, *number, *is_forced, *confirmation);
    };
  });
}

}  // namespace naru::tools
