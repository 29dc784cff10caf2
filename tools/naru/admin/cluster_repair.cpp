// tools/naru/admin/cluster_repair.cpp
//
// `naru cluster retire` and `naru cluster restart-lanes`.
#include <chrono>
#include <thread>

#include <CLI/CLI.hpp>

#include "tools/naru/admin/lane_commands.hpp"
#include "tools/naru/admin/member_choice.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/confirmation.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {
namespace {

constexpr Millis repair_call_time{60'000}, retire_poll_interval{500};

struct RestartOptions {
  bool is_forced = false;
  Confirmation confirmation;
};

Outcome run_retire(ControlClient& broker, bool json, const std::string& node) {
  const auto member = choose_member(broker, node);
  if (!member) return member.error();
  for (std::string printed;; std::this_thread::sleep_for(retire_poll_interval)) {
    const auto step =
        broker.call({.method = "POST",
                     .path = "/v1/nodes/" + std::to_string(member->number) + "/retire",
                     .limit = repair_call_time});
    if (!step) return step.error();
    if (find_member(*step, "retired") == Json(true)) {
      print_answer(*step, json, member->label + " was retired and stops; disable its service\n");
      return ExitCode::done;
    }
    const std::string left = "remaining: " + member_cell(*step, "lanes") + " lanes, " +
                             member_cell(*step, "replicas") + " replicas, " +
                             member_cell(*step, "connections") + " clients\n";
    if (!json && std::exchange(printed, left) != left) print(left);
  }
}

std::string loss_text(const Json& lost) {
  std::string text;
  if (const Json lanes = find_member(lost, "empty"); !lanes.empty()) {
    text += std::to_string(lanes.size()) +
            " lanes have no copy on any member. Their sessions, subscriptions, queued messages, "
            "stream records, commands and device state are gone: " +
            cell(lanes) + "\n";
  }
  if (const Json lanes = find_member(lost, "outdated"); !lanes.empty()) {
    text += std::to_string(lanes.size()) +
            " lanes have only an outdated copy. Their newest changes are gone: " + cell(lanes) +
            "\n";
  }
  if (find_member(lost, "includes_record_set") == Json(true)) {
    text +=
        "They include the record set: API tokens, definitions, campaigns and the registry of "
        "device certificates.\n";
  }
  return text;
}

Outcome run_restart_lanes(ControlClient& broker, bool json, const RestartOptions& options) {
  const auto& [is_forced, confirmation] = options;
  if (is_forced && confirmation.is_needed()) {
    const auto listed = broker.get("/v1/lanes/lost");
    if (!listed) return listed.error();
    const auto meant = confirmation.require(
        broker, loss_text(*listed) + "lost lanes would restart without their data");
    if (!meant) return meant.error();
  }
  const auto lost =
      is_forced
          ? broker.call(
                {.method = "POST", .path = "/v1/lanes/lost/restart", .limit = repair_call_time})
          : broker.get("/v1/lanes/lost");
  if (!lost) return lost.error();
  const std::string loss = loss_text(*lost);
  if (json) {
    print_json(*lost);
  } else if (loss.empty()) {
    print("no lane is known to be lost; if some have no leader, follow naru nodes first\n");
  } else {
    print(loss + (is_forced ? "These lanes serve again.\n" : ""));
  }
  if (is_forced || loss.empty()) return ExitCode::done;
  return Error{Errc::refused, "nothing was changed; to go on without that data, add --force"};
}

}  // namespace

void add_cluster_repair_commands(CLI::App& cluster, Invocation& invocation) {
  const auto node = std::make_shared<std::string>();
  CLI::App& retire = add_api_command(
      cluster, invocation,
      {"retire", "Move everything off a running node, remove it from the cluster and stop it",
       "cluster retire 3", with_options(run_retire, node),
       "Run it on any node. If you interrupt it, run it again to finish, or run naru drain --undo "
       "on\n"
       "that node to keep it.\n"});
  retire.add_option("node", *node, "The node's name, address or number")->required();

  const auto options = std::make_shared<RestartOptions>();
  CLI::App& restart = add_api_command(
      cluster, invocation,
      {"restart-lanes", "Show the lanes that have lost all their replicas, and restart them",
       "cluster restart-lanes --force", with_options(run_restart_lanes, options)});
  restart.add_flag("--force", options->is_forced, "Restart them without the lost data");
  options->confirmation.add_flag(restart);
}

}  // namespace naru::tools
