// tools/naru/admin/nodes_command.cpp: `naru nodes`, the cluster as one of its nodes sees it.
#include <memory>

#include <CLI/CLI.hpp>

#include "tools/naru/admin/nodes_text.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/control_client.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {
namespace {

Outcome run_forget(const Invocation& invocation, const std::string& number, bool is_forced) {
  auto broker = ControlClient::open(invocation.socket);
  if (!broker) return broker.error();
  const auto told =
      broker->call({.method = "DELETE",
                    .path = "/v1/nodes/" + url_encode(number) + (is_forced ? "?force=true" : "")});
  if (!told) return told.error();
  print("node " + number + " is given up: its " + find_member(*told, "lanes").dump() +
        " lanes begin anew on the others\n");
  return ExitCode::done;
}

Outcome run_nodes(const Invocation& invocation) {
  auto broker = ControlClient::open(invocation.socket);
  if (!broker) return broker.error();
  const auto nodes = broker->get("/v1/nodes");
  if (!nodes) return nodes.error();
  const Shape shape = output_shape(invocation.json);
  if (shape == Shape::json) {
    print_json(*nodes);
  } else {
    print(nodes_text(*nodes, shape));
  }
  return ExitCode::done;
}

}  // namespace

void add_nodes_command(CLI::App& app, Invocation& invocation) {
  CLI::App* command =
      app.add_subcommand("nodes", "Show the nodes of the cluster, and what is wrong with them");
  const auto number = std::make_shared<std::string>();
  command
      ->add_option("--forget", *number,
                   "A node that is lost for good, with all it kept: its lanes begin anew on the "
                   "others, and its clients can connect again")
      ->type_name("NUMBER");
  const auto is_forced = std::make_shared<bool>(false);
  command->add_flag("--force", *is_forced,
                    "Forget it though this node sees no more than half of the cluster");
  command->footer("Example: naru nodes");
  command->callback([&invocation, number, is_forced] {
    invocation.run = [&invocation, number, is_forced] {
      return number->empty() ? run_nodes(invocation) : run_forget(invocation, *number, *is_forced);
    };
  });
}

}  // namespace naru::tools
