// tools/naru/admin/cluster_command.cpp: `naru cluster`, founding one.
#include <chrono>
#include <thread>

#include <CLI/CLI.hpp>

#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/control_client.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {
namespace {

constexpr std::chrono::milliseconds answer_every{100};
constexpr int answers_awaited = 100;

Outcome run_init(const Invocation& invocation) {
  auto broker = ControlClient::open(invocation.socket);
  if (!broker) return broker.error();
  const auto answer = broker->call({.method = "POST", .path = "/v1/cluster"});
  if (!answer) return answer.error();
  // For a moment nobody answers there: the node opens its own interface.
  for (int look = 0; look < answers_awaited; ++look) {
    auto node = ControlClient::open(invocation.socket);
    if (node && node->get("/v1/status")) break;
    std::this_thread::sleep_for(answer_every);
  }
  if (output_shape(invocation.json) == Shape::json) {
    print_json(*answer);
  } else {
    print("cluster " + member_cell(*answer, "cluster") +
          " was created with this node; other nodes can join with cluster_seeds or "
          "cluster_multicast\n");
  }
  return ExitCode::done;
}

}  // namespace

void add_cluster_command(CLI::App& app, Invocation& invocation) {
  CLI::App* cluster = app.add_subcommand("cluster", "Create a cluster");
  cluster->require_subcommand(1);
  cluster->fallthrough();
  cluster->footer("Example: naru cluster init");
  CLI::App* init = cluster->add_subcommand(
      "init",
      "Create a cluster from this node and its data; the node must be waiting for a cluster");
  init->footer("Example: naru cluster init");
  init->callback(
      [&invocation] { invocation.run = [&invocation] { return run_init(invocation); }; });
}

}  // namespace naru::tools
