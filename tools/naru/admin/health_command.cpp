// tools/naru/admin/health_command.cpp: `naru health` and `naru metrics`, for probes and collectors.
#include <algorithm>
#include <memory>

#include <CLI/CLI.hpp>

#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {
namespace {

constexpr Millis probe_time{5'000};
constexpr long service_unavailable = 503;

Outcome run_health(ControlClient& broker, bool json, const bool& live) {
  const auto health = broker.call({.path = live ? "/v1/health/live" : "/v1/health/ready",
                                   .limit = probe_time,
                                   .also_good = service_unavailable});
  if (!health) return health.error();
  const bool good = find_member(*health, live ? "live" : "ready") == Json(true);
  if (json) {
    print_json(*health);
  } else if (good) {
    print(live ? "live\n" : "ready\n");
  } else {
    for (const Json& reason : find_member(*health, "reasons")) print(cell(reason) + "\n");
  }
  return good ? ExitCode::done : ExitCode::not_done;
}

// Of lines "NAME{LABELS} VALUE": an object with the value of each name. What is no number is null.
Json metrics_json(std::string_view text) {
  Json values = Json::object();
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    const std::size_t space = line.rfind(' ');
    if (line.starts_with('#') || space == line.npos) continue;
    const Json value = Json::parse(line.substr(space + 1), nullptr, false);
    values[std::string{line.substr(0, space)}] = value.is_number() ? value : Json{};
  }
  return values;
}

Outcome run_metrics(ControlClient& broker, bool json) {
  const auto text = broker.text({.path = "/v1/metrics"});
  if (!text) return text.error();
  if (json) {
    print_json(metrics_json(*text));
  } else {
    print(*text);
  }
  return ExitCode::done;
}

}  // namespace

void add_health_command(CLI::App& app, Invocation& invocation) {
  const auto live = std::make_shared<bool>(false);
  CLI::App& command = add_api_command(
      app, invocation,
      {"health", "Check readiness; exit 0 if ready, 1 if not",
       "health || echo 'take it out of the load balancer'", with_options(run_health, live)});
  command.add_flag("--live", *live, "Check only that the broker responds");
}

void add_metrics_command(CLI::App& app, Invocation& invocation) {
  add_api_command(app, invocation,
                  {"metrics", "Print metrics in the Prometheus text format",
                   "metrics | grep dropped\n\n"
                   "With --json, prints one object whose keys are metric names with their labels.",
                   run_metrics});
}

}  // namespace naru::tools
