// tools/naru/admin/drill_command.cpp: `naru drill`, what a cluster makes of faults.
#include <memory>
#include <optional>
#include <random>
#include <sstream>

#include <CLI/CLI.hpp>

#include "broker/text/parse_number.hpp"
#include "tools/naru/admin/drill_command.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/child_process.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {
namespace {

constexpr std::size_t nodes_most = 300;
constexpr std::size_t replicated_nodes_min = 3;
constexpr std::uint32_t minutes_most = 24 * 60;

constexpr const char* explanation =
    "Simulates a cluster in one process and in virtual time. While clients keep working, nodes "
    "crash and lose unsynced writes, links stall and break, and the network partitions. Then the "
    "faults stop, and every acknowledged message must have arrived once and in order.\n\n"
    "The simulation does not touch a running broker, its data or the network. The same seed, nodes "
    "and minutes produce the same events, so to report a failure, include the last line of output. "
    "Ten nodes for ten minutes take seconds; a hundred nodes take minutes. A replicated drill "
    "takes longer.\n\n"
    "Example: naru drill sim --seed 7 --nodes 100 --minutes 10";

struct Drill {
  std::optional<std::uint64_t> seed;
  std::size_t nodes = 10;
  std::uint32_t minutes = 10;
  bool twice = false;
  bool is_replicated = false;
};

Json value_of(const std::string& text) {
  const auto number = broker::parse_number(text);
  return number ? Json(*number) : Json(text);
}

void print_result(const std::string& text, bool json) {
  Json all = Json::object();
  Table table{{"", ""}};
  std::istringstream lines{text};
  for (std::string line; std::getline(lines, line);) {
    const std::size_t tab = line.find('\t');
    if (tab == std::string::npos) continue;
    const std::string name = line.substr(0, tab), value = line.substr(tab + 1);
    table.add({name, value});
    if (name == "failure") {
      all["failures"].push_back(value);
    } else {
      all[name] = name == "events" ? Json(value) : value_of(value);
    }
  }
  print_answer(all, json, table.text(output_shape(json)));
}

Outcome run_sim(const Invocation& invocation, const Drill& drill) {
  if (drill.is_replicated && drill.nodes < replicated_nodes_min) {
    return Error{Errc::invalid, "--replicated needs --nodes 3 or more"};
  }
  const auto program = find_own_program("naru-drill");
  if (!program) return program.error();
  std::random_device device;
  const std::string seed = std::to_string(drill.seed ? *drill.seed : device());
  const std::string nodes = std::to_string(drill.nodes), minutes = std::to_string(drill.minutes);
  std::vector<std::string> words{program->string(), seed, nodes, minutes};
  if (drill.twice) words.emplace_back("--twice");
  if (drill.is_replicated) words.emplace_back("--replicated");
  const auto result = run_program(words);
  if (!result) return result.error();
  print_result(result->output, invocation.json);
  if (result->has_succeeded) return ExitCode::done;
  return Error{Errc::refused, "the drill failed; to reproduce it: naru drill sim --seed " + seed +
                                  " --nodes " + nodes + " --minutes " + minutes +
                                  (drill.is_replicated ? " --replicated" : "")};
}

}  // namespace

void add_drill_command(CLI::App& app, Invocation& invocation) {
  CLI::App& drill = add_command_group(app, "drill", "Test how a cluster handles faults",
                                      "drill sim --nodes 100 --minutes 10");
  invocation.declare_offline(drill, {"simulates its own cluster"});
  const auto wanted = std::make_shared<Drill>();
  CLI::App* sim =
      drill.add_subcommand("sim", "Inject faults into a simulated cluster and check the result");
  sim->add_option("--seed", wanted->seed, "Use this seed (default: random, printed in the result)")
      ->type_name("N");
  sim->add_option("--nodes", wanted->nodes, "Number of nodes")
      ->type_name("N")
      ->check(CLI::Range(std::size_t{2}, nodes_most))
      ->capture_default_str();
  sim->add_option("--minutes", wanted->minutes, "Duration of the faults, in virtual minutes")
      ->type_name("N")
      ->check(CLI::Range(std::uint32_t{1}, minutes_most))
      ->capture_default_str();
  sim->add_flag("--replicated", wanted->is_replicated,
                "Keep three replicas of each lane with Raft (default: one copy)");
  sim->add_flag("--twice", wanted->twice, "Run it twice, and fail unless the events are the same");
  sim->footer(explanation);
  sim->callback([&invocation, wanted] {
    invocation.run = [&invocation, wanted] { return run_sim(invocation, *wanted); };
  });
}

}  // namespace naru::tools
