// tools/naru/admin/lanes_command.cpp: `naru lanes`, which node keeps what. Moving them is in
// lane_moves_command.cpp.
#include <map>
#include <memory>

#include <CLI/CLI.hpp>

#include "tools/naru/admin/lane_commands.hpp"
#include "tools/naru/admin/nodes_text.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {
namespace {

// Ascending numbers with runs of them as 4-7.
std::string in_runs(const std::vector<std::uint64_t>& numbers) {
  std::string text;
  for (std::size_t i = 0; i < numbers.size();) {
    std::size_t last = i;
    while (last + 1 < numbers.size() && numbers[last + 1] == numbers[last] + 1) ++last;
    text.append(text.empty() ? "" : ",").append(std::to_string(numbers[i]));
    if (last != i) text.append("-").append(std::to_string(numbers[last]));
    i = last + 1;
  }
  return text;
}

// Scripts read the number from a pipe.
std::string node_cell(ControlClient& broker, std::uint64_t node, Shape shape) {
  if (node == 0) return "this one";
  return shape == Shape::aligned ? broker.members().label(Json(node)) : std::to_string(node);
}

Outcome run_lanes(ControlClient& broker, bool json, const std::string& key) {
  const auto answer = broker.get("/v1/lanes" + (key.empty() ? "" : "?of=" + percent_encode(key)));
  if (!answer) return answer.error();
  const Json lanes = find_member(*answer, "lanes");
  const Shape shape = output_shape(json);
  if (shape == Shape::json) {
    print_json(lanes);
    return ExitCode::done;
  }
  std::map<std::uint64_t, std::vector<std::uint64_t>> by_node;
  for (const Json& each : lanes) {
    by_node[each.at("node").get<std::uint64_t>()].push_back(each.at("lane").get<std::uint64_t>());
  }
  Table table{{"NODE", "LANES", "NUMBERS"}};
  for (const auto& [node, numbers] : by_node) {
    table.add(
        {node == 0 && lanes.front().contains("replicas") ? "none" : node_cell(broker, node, shape),
         std::to_string(numbers.size()), in_runs(numbers)});
  }
  std::string others;
  if (key.empty()) {
    const auto nodes = broker.get("/v1/nodes");
    if (!nodes) return nodes.error();
    others = laneless_text(*nodes);
  }
  print(table.text(shape) + others);
  return ExitCode::done;
}

}  // namespace

void add_lanes_command(CLI::App& app, Invocation& invocation) {
  const auto key = std::make_shared<std::string>();
  CLI::App& command = add_api_command(app, invocation,
                                      {"lanes", "Show which node leads each lane, or move lanes",
                                       "lanes car-0001", with_options(run_lanes, key)});
  command.add_option("client", *key, "Show only the lane of this client id, device or stream key")
      ->type_name("CLIENT_ID");
  add_lane_moves(command, invocation);
}

}  // namespace naru::tools
