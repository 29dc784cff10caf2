// tools/naru/admin/cluster_command.cpp: `naru cluster`, founding one.
#include <chrono>
#include <thread>

#include <CLI/CLI.hpp>

#include "tools/naru/admin/lane_commands.hpp"
#include "tools/naru/admin/nodes_text.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/cluster/setup_commands.hpp"

namespace naru::tools {
namespace {

constexpr std::chrono::milliseconds answer_every{100};
constexpr int answers_awaited = 100;
constexpr std::chrono::milliseconds progress_every{500};
constexpr std::chrono::minutes restart_patience{5};

Outcome run_init(const Invocation& invocation) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const auto answer = broker->call({.method = "POST", .path = "/v1/cluster"});
  if (!answer) return answer.error();
  // For a moment nobody answers there: the node opens its own interface.
  for (int look = 0; look < answers_awaited; ++look) {
    auto node = ControlClient::open(invocation.api);
    const auto status = node ? node->get("/v1/status") : Result<Json>{node.error()};
    if (status) {
      print_cluster_notice(*status);
      break;
    }
    std::this_thread::sleep_for(answer_every);
  }
  print_answer(*answer, invocation.json,
               "cluster " + member_cell(*answer, "cluster") +
                   " was created with this node; other nodes can join with cluster_seeds or "
                   "cluster_multicast\n");
  return ExitCode::done;
}

// Every node restarts once, so a missing answer only means that it has to be asked again.
Outcome run_upgrade(const Invocation& invocation) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const auto answer = broker->call({.method = "POST", .path = "/v1/cluster/upgrade"});
  if (!answer) return answer.error();
  const bool prints_progress = output_shape(invocation.json) != Shape::json;
  std::string printed;
  for (auto answered = std::chrono::steady_clock::now();;
       std::this_thread::sleep_for(progress_every)) {
    auto node = ControlClient::open(invocation.api);
    const auto nodes = node ? node->get("/v1/nodes") : Result<Json>{node.error()};
    if (!nodes && std::chrono::steady_clock::now() > answered + restart_patience)
      return nodes.error();
    if (!nodes) continue;
    answered = std::chrono::steady_clock::now();
    const Json replication = find_member(*nodes, "replication");
    if (!replication.is_object()) continue;
    if (find_member(replication, "settled") == Json(true)) {
      prints_progress ? print("the cluster is replicated\n") : print_json(*answer);
      return ExitCode::done;
    }
    const std::string progress =
        member_cell(replication, "complete") + " of 256 lanes are complete\n";
    if (prints_progress && std::exchange(printed, progress) != progress) print(progress);
  }
}

}  // namespace

void add_cluster_command(CLI::App& app, Invocation& invocation) {
  CLI::App& cluster = add_command_group(
      app, "cluster", "Create, join, shrink, repair, back up or restore a cluster",
      "cluster create");
  add_cluster_setup_commands(cluster, invocation);
  CLI::App* init = cluster.add_subcommand(
      "init",
      "Create a cluster from a node that you have configured by hand, and that waits for one");
  init->footer("Example: naru cluster init");
  init->callback(
      [&invocation] { invocation.run = [&invocation] { return run_init(invocation); }; });
  CLI::App* upgrade = cluster.add_subcommand(
      "upgrade",
      "Turn replication on, so that every lane is kept on three nodes; cannot be undone");
  upgrade->footer(
      "Every member must be running this release. Each restarts once, and its clients reconnect.\n"
      "If you interrupt the command, the copying continues.\n"
      "Example: naru cluster upgrade");
  upgrade->callback(
      [&invocation] { invocation.run = [&invocation] { return run_upgrade(invocation); }; });
  add_cluster_repair_commands(cluster, invocation);
}

}  // namespace naru::tools
