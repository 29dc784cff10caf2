// tools/naru/admin/lane_moves_command.cpp: `naru lanes move`, giving lanes to another node.
#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <thread>

#include <CLI/CLI.hpp>

#include "tools/naru/admin/lane_choice.hpp"
#include "tools/naru/admin/lane_commands.hpp"
#include "tools/naru/admin/member_choice.hpp"
#include "tools/naru/cli/control_client.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {
namespace {

constexpr std::chrono::milliseconds ask_every{200};
constexpr unsigned order_again = 5;  // Looks at which nobody moved anything.

struct Wanted {
  std::vector<std::uint64_t> lanes;
  std::string node;      // As typed.
  std::uint64_t to = 0;  // Its number.
  bool share = false;
};

using LanesOf = std::map<std::uint64_t, std::vector<std::uint64_t>>;

// By the number of each member.
Result<LanesOf> read_lanes(ControlClient& broker) {
  const auto nodes = broker.get("/v1/nodes");
  if (!nodes) return nodes.error();
  const auto answer = broker.get("/v1/lanes");
  if (!answer) return answer.error();
  LanesOf lanes;
  for (const Json& node : find_member(*nodes, "nodes")) {
    lanes.try_emplace(node.at("number").get<std::uint64_t>());
  }
  for (const Json& each : find_member(*answer, "lanes")) {
    const auto node = each.at("node").get<std::uint64_t>();
    lanes[node].push_back(each.at("lane").get<std::uint64_t>());
  }
  return lanes;
}

std::size_t count_at(const LanesOf& lanes, const Wanted& wanted) {
  const auto found = lanes.find(wanted.to);
  if (found == lanes.end()) return 0;
  const std::set<std::uint64_t> there{found->second.begin(), found->second.end()};
  return static_cast<std::size_t>(
      std::ranges::count_if(wanted.lanes, [&](auto lane) { return there.contains(lane); }));
}

struct Progress {
  std::string failure;
  bool rests = true;  // The nodes that were to give them have nothing to do any more.
};

Result<Progress> ask_progress(ControlClient& broker, const Json& from) {
  Progress progress;
  for (const Json& node : from) {
    const auto moves = broker.get("/v1/lanes/moves?node=" + node.dump());
    if (!moves) return moves.error();
    const Json failure = find_member(*moves, "failure");
    const bool rests = find_member(*moves, "waiting") == Json(0);
    progress.rests = progress.rests && rests;
    if (rests && failure.is_string()) {
      progress.failure = "node " + broker.members().label(node) + ": " + failure_text(*moves);
    }
  }
  return progress;
}

Outcome run_move(const Invocation& invocation, Wanted wanted) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const auto member = choose_member(*broker, wanted.node);
  if (!member) return member.error();
  wanted.to = member->number;
  auto lanes = read_lanes(*broker);
  if (!lanes) return lanes.error();
  if (wanted.share) wanted.lanes = share_for(wanted.to, *lanes);
  if (wanted.lanes.empty()) {
    print(member->label + " already has its share of lanes\n");
    return ExitCode::done;
  }
  const Json body{{"lanes", wanted.lanes}, {"to", wanted.to}};
  const auto order = [&] {
    return broker->call({.method = "POST", .path = "/v1/lanes/moves", .body = body.dump()});
  };
  auto begun = order();
  if (!begun) return begun.error();
  std::size_t there = count_at(*lanes, wanted);
  for (unsigned resting = 0; there < wanted.lanes.size();) {
    std::this_thread::sleep_for(ask_every);
    const auto progress = ask_progress(*broker, find_member(*begun, "from"));
    lanes = read_lanes(*broker);
    if (!progress) return progress.error();
    if (!lanes) return lanes.error();
    there = count_at(*lanes, wanted);
    resting = progress->rests ? resting + 1 : 0;
    // The node that was asked did not know yet where they had gone a moment before.
    if (resting == order_again && progress->failure.empty()) {
      resting = 0;
      if (auto again = order()) begun = std::move(again);
    }
    if (there == wanted.lanes.size() || progress->failure.empty()) continue;
    return Error{Errc::unavailable,
                 std::to_string(there) + " of " + std::to_string(wanted.lanes.size()) +
                     " lanes have moved; the others have not. " + progress->failure};
  }
  // Released scripts that give a number compare this line.
  const bool is_number = wanted.node == std::to_string(wanted.to);
  const std::string label = is_number ? "node " + wanted.node : member->label;
  print(std::to_string(there) + (there == 1 ? " lane is" : " lanes are") + " on " + label +
        " now\n");
  return ExitCode::done;
}

}  // namespace

void add_lane_moves(CLI::App& lanes, Invocation& invocation) {
  CLI::App* command = lanes.add_subcommand(
      "move", "Move lanes and their data to another node while the cluster runs");
  const auto wanted = std::make_shared<Wanted>();
  CLI::Option* numbers =
      command->add_option("lanes", wanted->lanes, "Lane numbers, as shown by naru lanes")
          ->type_name("LANE");
  command->add_option("--to", wanted->node, "The target node's name, address or number")
      ->type_name("NODE")
      ->required();
  command
      ->add_flag("--share", wanted->share,
                 "Move an even share of lanes, from the nodes that lead the most")
      ->excludes(numbers);
  command->footer(
      "Clients whose sessions move are disconnected once and resume them when they reconnect.\n"
      "Examples: naru lanes move 17 18 --to 3\n"
      "          naru lanes move --share --to 4");
  command->callback([&invocation, wanted, command] {
    if (wanted->lanes.empty() && !wanted->share) {
      throw CLI::RequiredError("LANE or --share");
    }
    invocation.run = [&invocation, wanted] { return run_move(invocation, *wanted); };
  });
}

}  // namespace naru::tools
