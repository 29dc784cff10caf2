// tools/naru/admin/drain_command.cpp: `naru drain`, taking a node out of its cluster.
#include <chrono>
#include <memory>
#include <thread>

#include <CLI/CLI.hpp>

#include "tools/naru/admin/lane_commands.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {
namespace {

constexpr std::chrono::milliseconds look_every{500};
// A handover is confirmed within a second. Replicas that take this long are behind.
constexpr std::chrono::seconds catch_up_patience{5};

struct DrainOptions {
  bool undo = false;
  bool force = false;
  unsigned rate = 0;  // 0: not given.
};

std::string left_text(const Json& drain, bool is_overdue) {
  std::string text = member_cell(drain, "lanes") + " lanes, " + member_cell(drain, "connections") +
                     " clients, " + member_cell(drain, "spooled") + " publishes for other nodes";
  const Json failure = find_member(drain, "failure");
  if (!failure.is_string()) return text;
  if (find_member(drain, "catching_up") == Json(true) && !is_overdue)
    return text + "; waiting for the other replicas";
  return text + "; blocked: " + failure_text(drain);
}

void warn_of_stop_conflicts(ControlClient& broker, const Json& drain) {
  for (const Json& other : find_member(drain, "stop_conflicts")) {
    print_error("node " + broker.members().label(other) +
                " is drained too, and must not be stopped at the same time as this node, or the "
                "cluster would lose a majority; run naru drain --undo on the node that stays");
  }
}

Outcome run_undo(ControlClient& broker) {
  const auto ended = broker.call({.method = "DELETE", .path = "/v1/drain"});
  if (!ended) return ended.error();
  const auto nodes = broker.get("/v1/nodes");
  if (nodes && nodes->contains("replication")) {
    print("this node accepts clients again and gets its share of lanes back\n");
    return ExitCode::done;
  }
  print(
      "this node accepts clients again and keeps its current lanes; run naru lanes move --share to "
      "rebalance\n");
  return ExitCode::done;
}

Result<Json> begin_drain(ControlClient& broker, const DrainOptions& options) {
  std::string query;
  if (options.rate != 0 || options.force) {
    const auto drain = broker.get("/v1/drain");
    if (!drain) return drain.error();
    if (options.rate != 0 && !drain->contains("rate"))
      return Error{Errc::refused, "this broker's release would ignore --rate; omit the option"};
    if (options.force && !drain->contains("explain"))
      return Error{Errc::refused, "this broker's release would ignore --force; omit the option"};
  }
  if (options.rate != 0) query = "?rate=" + std::to_string(options.rate);
  if (options.force) query += query.empty() ? "?force=true" : "&force=true";
  return broker.call({.method = "POST", .path = "/v1/drain" + query});
}

Outcome run_drain(ControlClient& broker, bool json, const DrainOptions& options) {
  if (options.undo) return run_undo(broker);
  if (const auto begun = begin_drain(broker, options); !begun) return begun.error();
  std::string told;
  Json lanes;
  auto progress_at = std::chrono::steady_clock::now();
  while (true) {
    const auto drain = broker.get("/v1/drain");
    if (!drain) return drain.error();
    if (find_member(*drain, "draining") != Json(true)) {
      return Error{Errc::refused, "the drain was cancelled"};
    }
    if (find_member(*drain, "safe") == Json(true)) {
      warn_of_stop_conflicts(broker, *drain);
      print_answer(*drain, json, "safe to stop\n");
      return ExitCode::done;
    }
    if (options.force && find_member(*drain, "handed_over") == Json(true)) {
      print_answer(*drain, json, "ready for a stop of the whole cluster\n");
      return ExitCode::done;
    }
    const auto now = std::chrono::steady_clock::now();
    if (find_member(*drain, "lanes") != lanes || !find_member(*drain, "failure").is_string())
      progress_at = now;
    lanes = find_member(*drain, "lanes");
    const std::string left = left_text(*drain, now - progress_at > catch_up_patience);
    if (!json && left != told) print("remaining: " + left + "\n");
    told = left;
    std::this_thread::sleep_for(look_every);
  }
}

}  // namespace

CLI::Option* add_rate_option(CLI::App& command, unsigned& rate, const char* help) {
  return command.add_option("--rate", rate, help)->check(CLI::Range(1, 10'000));
}

void add_drain_command(CLI::App& app, Invocation& invocation) {
  const auto options = std::make_shared<DrainOptions>();
  CLI::App& command = add_api_command(
      app, invocation,
      {"drain", "Move lanes and clients off this node so that it can be stopped safely",
       "drain && systemctl stop narud", with_options(run_drain, options),
       "The node rejects new connections, moves its lanes and their data to the other nodes, and\n"
       "asks connected clients to use another server. The command prints 'safe to stop' when "
       "done.\n"
       "If you interrupt it, the drain continues. If the node restarts, run it again to "
       "finish.\n"
       "It waits while stopping all drained nodes would cost a majority.\n"});
  CLI::Option* const undo = command.add_flag("--undo", options->undo, "Accept clients again");
  add_rate_option(command, options->rate, "Disconnect at most this many clients a second")
      ->excludes(undo);
  command
      .add_flag("--force", options->force,
                "Do not wait for a majority; for a stop of the whole cluster")
      ->excludes(undo);
}

}  // namespace naru::tools
