// tools/naru/bench/bench_command.cpp: `naru bench`, how fast the broker is, and whether it keeps
// order.
#include <array>
#include <limits>
#include <memory>

#include <CLI/CLI.hpp>

#include "tools/naru/bench/bench_run.hpp"
#include "tools/naru/bench/process_usage.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/time_argument.hpp"
#include "tools/naru/client/connection_options.hpp"
#include "tools/naru/client/open_limits.hpp"

namespace naru::tools {
namespace {

using Scenario = BenchPlan::Scenario;

struct ScenarioRow {
  Scenario scenario;
  const char* name;
  std::size_t publishers;
  std::size_t subscribers;
  const char* help;
};
constexpr std::array scenario_rows = {
    ScenarioRow{Scenario::fan_in, "fan-in", 1000, 1,
                "Measure many publishers sending to one subscriber"},
    ScenarioRow{Scenario::fan_out, "fan-out", 1, 1000,
                "Measure one publisher sending to many subscribers"},
    ScenarioRow{Scenario::pairs, "pairs", 500, 500,
                "Measure publishers that each have their own subscriber"},
    ScenarioRow{Scenario::offline, "offline", 10, 100,
                "Publish to offline sessions, then reconnect them"},
    ScenarioRow{Scenario::mixed, "mixed", 100, 100,
                "Measure subscribers with many exact and wildcard filters"},
    ScenarioRow{Scenario::retained, "retained", 10, 10,
                "Retain a message on each of --count topics, then fetch all of them"},
    ScenarioRow{Scenario::idle, "idle", 1, 1000,
                "Measure the cost and stability of idle connections"},
    ScenarioRow{Scenario::connect, "connect", 1, 1000,
                "Measure the cost of connecting, with or without TLS"},
    ScenarioRow{Scenario::filters, "filters", 100, 100,
                "Measure the cost of many filters, and publishing while they change"},
    ScenarioRow{Scenario::storm, "storm", 100, 1000,
                "Reconnect all clients at once while messages arrive for them"},
};

constexpr std::uint64_t usual_count = 100'000;

// Else messages only show that somebody is there.
bool publishes(Scenario scenario) {
  return scenario != Scenario::idle && scenario != Scenario::connect;
}
// Else it lasts as long as its rounds or phases do.
bool has_count(Scenario scenario) {
  return scenario != Scenario::storm && scenario != Scenario::filters;
}

struct BenchOptions {
  ConnectionOptions connection;
  BenchPlan plan;
  const CLI::Option* publishers = nullptr;  // Whether they were given.
  const CLI::Option* subscribers = nullptr;
  int qos = 1;
  std::string duration, hold = "10s", phase = "5s";
  int pid = 0;
};

// Of arguments that are good each by itself.
Result<void> check_together(const BenchPlan& plan, int qos) {
  const auto wrong = [](const char* text) { return Error{Errc::invalid, text}; };
  if (plan.open_loop && plan.rate == 0) {
    return wrong("--open-loop needs a --rate");
  }
  if (plan.open_loop && plan.paced_by_delivery && qos != 0) {
    return wrong("--open-loop conflicts with --pace-by-delivery: omit one");
  }
  if (plan.scenario == Scenario::filters && plan.filters == 0 && plan.phase.count() > 0) {
    return wrong("without --filters none can change: use --phase 0");
  }
  if (qos == 0 && plan.keeps_sessions()) {
    return wrong("offline sessions do not queue QoS 0 messages: use -q 1 or 2");
  }
  if (qos == 0 && plan.has_topic_per_message()) {
    return wrong("this scenario waits for acknowledgements, QoS 0 has none: use -q 1 or 2");
  }
  if (plan.scenario == Scenario::offline && plan.paced_by_delivery) {
    return wrong("offline sessions cannot pace: leave --pace-by-delivery out");
  }
  if (plan.subscribers == 0 && (plan.paced_by_delivery || plan.split)) {
    return wrong("without subscribers nothing is delivered: use -q 1 or 2, and no --split");
  }
  if (plan.scenario == Scenario::pairs && plan.publishers != plan.subscribers) {
    return wrong("pairs need as many publishers as subscribers");
  }
  return {};
}

Result<BenchPlan> complete_plan(const BenchOptions& options) {
  BenchPlan plan = options.plan;
  plan.qos = static_cast<mqtt::Qos>(options.qos);
  plan.resume = options.connection.tls_files.resume;
  if (options.qos == 0) plan.paced_by_delivery = true;
  if (plan.scenario == Scenario::pairs) {  // One number says both.
    if (options.publishers->count() == 0) plan.publishers = plan.subscribers;
    if (options.subscribers->count() == 0) plan.subscribers = plan.publishers;
  }
  if (!options.duration.empty()) {
    const auto duration = parse_duration(options.duration);
    if (!duration) return duration.error();
    if (duration->count() == 0) {
      return Error{Errc::invalid, "--duration must be greater than 0, such as 5s"};
    }
    plan.duration = *duration;
    plan.count = 0;
  }
  const auto hold = parse_duration(options.hold);
  if (!hold) return hold.error();
  plan.hold = *hold;
  const auto phase = parse_duration(options.phase);
  if (!phase) return phase.error();
  plan.phase = *phase;
  if (!has_count(plan.scenario)) plan.count = std::numeric_limits<std::uint64_t>::max();
  if (plan.count == 0 && plan.duration.count() == 0) plan.count = usual_count;
  const auto checked = check_together(plan, options.qos);
  if (!checked) return checked.error();
  return plan;
}

Json plan_numbers(const BenchPlan& plan, const char* scenario) {
  return {{"scenario", scenario},
          {"publishers", plan.publishers},
          {"subscribers", plan.subscribers},
          {"qos", static_cast<int>(plan.qos)},
          {"payload_bytes", plan.payload_size},
          {"window", plan.window}};
}

Outcome run_bench(const Invocation& invocation, const BenchOptions& options, const char* scenario) {
  const auto plan = complete_plan(options);
  if (!plan) return plan.error();
  auto settings = client_settings(options.connection);
  if (!settings) return settings.error();
  if (settings->client_id.empty()) settings->client_id = "bench";
  const auto server = server_of(options.connection);
  if (!server) return server.error();
  if (plan->resume && !server->tls) {
    return Error{Errc::invalid, "--resume needs TLS: add --tls or --cafile"};
  }
  const auto room = check_room_for(plan->publishers + plan->subscribers);
  if (!room) return room.error();
  if (options.pid != 0) {
    const auto usage = usage_of(options.pid);  // Wrong: said before sessions are left behind.
    if (!usage) return usage.error();
  }
  ClientLoop loop{*server};
  BenchRun bench{loop, *plan, *settings, options.pid};
  const auto result = bench.run();
  if (!result) return result.error();
  if (bench.interrupted()) print_error(bench.end_words());
  Json all = plan_numbers(*plan, scenario);
  all.update(*result);
  print_leaves(all, invocation.json);
  return bench.flawless() ? ExitCode::done : ExitCode::not_done;
}

// How much is published, and how fast.
void add_load_options(CLI::App& bench, BenchOptions& options) {
  BenchPlan& plan = options.plan;
  options.publishers = bench.add_option("--publishers", plan.publishers, "Number of publishers")
                           ->check(CLI::Range(1, 1'000'000))
                           ->capture_default_str();
  bench.add_option("-w,--window", plan.window, "Messages in flight per publisher")
      ->check(CLI::Range(1, 65'535))
      ->capture_default_str();
  if (has_count(plan.scenario)) {
    const std::string otherwise = std::to_string(plan.count > 0 ? plan.count : usual_count);
    CLI::Option* count =
        bench.add_option("-n,--count", plan.count, "Total messages (by default " + otherwise + ")");
    count->check(CLI::Range(std::uint64_t{1}, std::uint64_t{1'000'000'000'000}));
    bench
        .add_option("--duration", options.duration,
                    "Publish for this long instead of a fixed count")
        ->type_name("DURATION")
        ->excludes(count);
  }
  bench.add_option("--rate", plan.rate, "Total messages per second; 0 for no limit")
      ->check(CLI::NonNegativeNumber)
      ->capture_default_str();
  bench.add_flag("--open-loop", plan.open_loop,
                 "Send on schedule regardless of messages in flight, and measure latency from the "
                 "scheduled time");
  bench.add_flag("--pace-by-delivery", plan.paced_by_delivery,
                 "Free a window slot on delivery to a subscriber instead of on acknowledgement");
}

void add_bench_options(CLI::App& bench, BenchOptions& options) {
  BenchPlan& plan = options.plan;
  if (publishes(plan.scenario)) add_load_options(bench, options);
  // With none only rules take what is published.
  const int fewest = plan.scenario == Scenario::fan_in ? 0 : 1;
  options.subscribers =
      bench.add_option("--subscribers", plan.subscribers, "Number of subscribers")
          ->check(CLI::Range(fewest, 1'000'000))
          ->capture_default_str();
  bench.add_option("-q,--qos", options.qos, "Quality of service")
      ->check(CLI::Range(0, 2))
      ->capture_default_str();
  bench.add_option("-s,--size", plan.payload_size, "Payload size in bytes")
      ->check(CLI::Range(std::size_t{Mark::size}, std::size_t{10'000'000}))
      ->capture_default_str();
  bench.add_option("--connect-rate", plan.connect_rate, "Connections per second")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  bench.add_option("--prefix", plan.prefix, "Topic prefix")
      ->check(fault_of_topic)
      ->capture_default_str();
  bench.add_option("--pid", options.pid, "Measure the CPU use of the broker with this process id");
  add_connection_options(bench, options.connection);
  bench
      .add_option("--subscriber-port", plan.subscriber_port,
                  "Connect subscribers to this port, of another cluster node on this host")
      ->check(CLI::Range(1, 65'535));
  bench.get_option("--id")->description("Client id prefix (default: bench)");
}

void add_own_options(CLI::App& bench, BenchOptions& options) {
  BenchPlan& plan = options.plan;
  if (plan.scenario == Scenario::mixed || plan.scenario == Scenario::filters) {
    bench.add_option("--filters", plan.filters, "Number of non-matching filters per subscriber")
        ->check(CLI::Range(0, 10'000))
        ->capture_default_str();
  }
  if (plan.scenario == Scenario::mixed) {
    bench.add_flag("--few", plan.few,
                   "Deliver each message to only four subscribers; the others only hold filters");
  }
  if (plan.scenario == Scenario::filters) {
    bench.add_flag("--exact", plan.exact, "Use filters without wildcards");
    bench
        .add_option("--phase", options.phase,
                    "Duration of each phase (publishing, changing filters, both); 0 skips them")
        ->type_name("DURATION")
        ->capture_default_str();
  }
  if (plan.scenario == Scenario::fan_in || plan.scenario == Scenario::offline) {
    bench.add_flag("--split", plan.split,
                   "Each subscriber gets the messages of its share of the publishers");
  }
  if (plan.scenario == Scenario::fan_in || plan.scenario == Scenario::fan_out ||
      plan.scenario == Scenario::pairs) {
    bench.add_flag("--lasting", plan.lasting,
                   "Give subscribers persistent sessions, which are removed afterwards");
  }
  if (plan.scenario == Scenario::connect) {
    bench.add_flag("--resume", options.connection.tls_files.resume,
                   "Connect a second time with TLS session tickets, and measure that");
  }
  if (plan.scenario == Scenario::storm) {
    bench.add_option("--rounds", plan.rounds, "Number of times all clients reconnect")
        ->check(CLI::Range(1, 1'000'000))
        ->capture_default_str();
  }
  if (plan.scenario == Scenario::idle) {
    bench.add_option("--hold", options.hold, "How long to hold the connections open")
        ->type_name("DURATION")
        ->capture_default_str();
  }
}

}  // namespace

void add_bench_command(CLI::App& app, Invocation& invocation) {
  CLI::App& bench =
      add_command_group(app, "bench", "Measure the broker, and check loss, duplicates and order",
                        "bench fan-in --publishers 1000 --pid \"$(pidof narud)\"");
  invocation.declare_offline(bench, uses_mqtt);
  leave_h_to_host(bench);
  for (const ScenarioRow& row : scenario_rows) {
    CLI::App* scenario = bench.add_subcommand(row.name, row.help);
    leave_h_to_host(*scenario);
    const auto options = std::make_shared<BenchOptions>();
    options->plan.scenario = row.scenario;
    options->plan.publishers = row.publishers;
    options->plan.subscribers = row.subscribers;
    const bool counts = publishes(row.scenario) && has_count(row.scenario);
    scenario->footer(std::string{"Example: naru bench "} + row.name +
                     (counts ? " --count 100000" : " --subscribers 500") +
                     " --pid \"$(pidof narud)\" --json");
    if (row.scenario == Scenario::storm) options->plan.rate = 500;
    if (row.scenario == Scenario::storm) options->plan.connect_rate = 100'000;
    if (row.scenario == Scenario::retained) options->plan.count = 10'000;
    add_bench_options(*scenario, *options);
    add_own_options(*scenario, *options);
    scenario->callback([&invocation, options, name = row.name] {
      invocation.run = [&invocation, options, name] {
        return run_bench(invocation, *options, name);
      };
    });
  }
}

}  // namespace naru::tools
