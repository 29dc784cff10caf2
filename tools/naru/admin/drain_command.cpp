// tools/naru/admin/drain_command.cpp: `naru drain`, taking a node out of its cluster.
#include <chrono>
#include <memory>
#include <thread>

#include <CLI/CLI.hpp>

#include "tools/naru/admin/lane_commands.hpp"
#include "tools/naru/cli/control_client.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {
namespace {

constexpr std::chrono::milliseconds look_every{500};

std::string left_text(const Json& drain) {
  std::string text = member_cell(drain, "lanes") + " lanes, " + member_cell(drain, "connections") +
                     " clients, " + member_cell(drain, "spooled") + " publishes for other nodes";
  const Json failure = find_member(drain, "failure");
  return failure.is_string() ? text + "; blocked: " + failure.get<std::string>() : text;
}

Outcome run_drain(const Invocation& invocation) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const auto begun = broker->call({.method = "POST", .path = "/v1/drain"});
  if (!begun) return begun.error();
  const bool tells = output_shape(invocation.json) != Shape::json;
  std::string told;
  while (true) {
    const auto drain = broker->get("/v1/drain");
    if (!drain) return drain.error();
    if (find_member(*drain, "draining") != Json(true)) {
      return Error{Errc::refused, "the drain was cancelled"};
    }
    if (find_member(*drain, "safe") == Json(true)) {
      if (tells) {
        print("safe to stop\n");
      } else {
        print_json(*drain);
      }
      return ExitCode::done;
    }
    const std::string left = left_text(*drain);
    if (tells && left != told) print("remaining: " + left + "\n");
    told = left;
    std::this_thread::sleep_for(look_every);
  }
}

Outcome run_undo(const Invocation& invocation) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const auto ended = broker->call({.method = "DELETE", .path = "/v1/drain"});
  if (!ended) return ended.error();
  const auto nodes = broker->get("/v1/nodes");
  if (nodes && nodes->contains("replication")) {
    print("this node accepts clients again and gets its share of lanes back\n");
    return ExitCode::done;
  }
  print(
      "this node accepts clients again and keeps its current lanes; run naru lanes move --share to "
      "rebalance\n");
  return ExitCode::done;
}

}  // namespace

void add_drain_command(CLI::App& app, Invocation& invocation) {
  CLI::App* command = app.add_subcommand(
      "drain", "Move lanes and clients off this node so that it can be stopped safely");
  const auto undo = std::make_shared<bool>(false);
  command->add_flag("--undo", *undo, "Accept clients again");
  command->footer(
      "The node rejects new connections, moves its lanes and their data to the other nodes, and\n"
      "asks connected clients to use another server. The command prints 'safe to stop' when done.\n"
      "If you interrupt it, the drain continues. If the node restarts, run it again to finish.\n"
      "Example: naru drain && systemctl stop narud");
  command->callback([&invocation, undo] {
    invocation.run = [&invocation, undo] {
      return *undo ? run_undo(invocation) : run_drain(invocation);
    };
  });
}

}  // namespace naru::tools
