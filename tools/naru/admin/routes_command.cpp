// tools/naru/admin/routes_command.cpp: `naru routes`, what other nodes want from this one.
#include <memory>
#include <optional>

#include <CLI/CLI.hpp>

#include "tools/naru/admin/member_choice.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/cli/pages.hpp"

namespace naru::tools {
namespace {

struct RoutesOptions {
  std::optional<std::string> node;
  std::string topic;
  std::uint64_t limit = no_limit;
  bool count = false;
};

Result<std::string> path_of(ControlClient& broker, const RoutesOptions& options) {
  std::string path = "/v1/routes?";
  if (options.node) {
    const auto member = choose_member(broker, *options.node);
    if (!member) return member.error();
    path += "node=" + std::to_string(member->number) + "&";
  }
  if (!options.topic.empty()) path += "topic=" + percent_encode(options.topic) + "&";
  return path;
}

// Only a terminal gets the names, because scripts read the number from a pipe.
Outcome print_routes(ControlClient& broker, Json list, const std::vector<Column>& columns,
                     bool json) {
  if (output_shape(json) == Shape::aligned) {
    for (Json& each : list) each["node"] = broker.members().label(find_member(each, "node"));
  }
  print_list(list, columns, json);
  return ExitCode::done;
}

Outcome run_routes(ControlClient& broker, bool json, const RoutesOptions& options) {
  if (options.count) {
    const auto answer = broker.get("/v1/routes?limit=1");
    if (!answer) return answer.error();
    return print_routes(broker, find_member(*answer, "nodes"),
                        {{"NODE", "node"}, {"BY CLIENTS", "by_clients"}, {"BY LANES", "by_lanes"}},
                        json);
  }
  const auto path = path_of(broker, options);
  if (!path) return path.error();
  auto routes = collect_pages(broker, {.path = *path, .name = "routes", .limit = options.limit});
  if (!routes) return routes.error();
  return print_routes(
      broker, std::move(*routes),
      {{"FILTER", "filter"}, {"NODE", "node"}, {"CLIENTS", "by_clients"}, {"LANES", "lanes"}},
      json);
}

}  // namespace

void add_routes_command(CLI::App& app, Invocation& invocation) {
  const auto options = std::make_shared<RoutesOptions>();
  CLI::App& command = add_api_command(
      app, invocation,
      {"routes", "List the topic filters that other nodes subscribe to",
       "routes --topic vehicles/car-0001/telemetry", with_options(run_routes, options)});
  command
      .add_option("node", options->node,
                  "List only this node's filters: its name, address or number")
      ->type_name("NODE");
  command.add_option("--topic", options->topic, "List only filters that match this topic");
  command.add_option("--limit", options->limit, "List at most this many filters (default: all)")
      ->check(CLI::Range(1, 10'000'000));
  command.add_flag("--count", options->count, "Print only the number of filters per node");
}

}  // namespace naru::tools
