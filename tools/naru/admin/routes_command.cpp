// tools/naru/admin/routes_command.cpp: `naru routes`, what other nodes want from this one.
#include <memory>

#include <CLI/CLI.hpp>

#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/cli/pages.hpp"

namespace naru::tools {
namespace {

struct RoutesOptions {
  unsigned node = 0;
  std::string topic;
  std::uint64_t limit = no_limit;
  bool count = false;
};

std::string path_of(const RoutesOptions& options) {
  std::string path = "/v1/routes?";
  if (options.node != 0) path += "node=" + std::to_string(options.node) + "&";
  if (!options.topic.empty()) path += "topic=" + percent_encode(options.topic) + "&";
  return path;
}

Outcome run_routes(ControlClient& broker, bool json, const RoutesOptions& options) {
  if (options.count) {
    return print_list_in(broker.get("/v1/routes?limit=1"), "nodes",
                         {{"NODE", "node"}, {"BY CLIENTS", "by_clients"}, {"BY LANES", "by_lanes"}},
                         json);
  }
  return print_pages(
      broker, {.path = path_of(options), .name = "routes", .limit = options.limit},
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
  command.add_option("node", options->node, "List only this node's filters")
      ->type_name("NUMBER")
      ->check(CLI::Range(1, 1'023));
  command.add_option("--topic", options->topic, "List only filters that match this topic");
  command.add_option("--limit", options->limit, "List at most this many filters (default: all)")
      ->check(CLI::Range(1, 10'000'000));
  command.add_flag("--count", options->count, "Print only the number of filters per node");
}

}  // namespace naru::tools
