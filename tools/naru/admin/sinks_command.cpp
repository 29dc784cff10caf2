// tools/naru/admin/sinks_command.cpp: `naru sinks` and `naru sources`, how far records have
// come on their way elsewhere, and here.
#include <algorithm>
#include <memory>

#include <CLI/CLI.hpp>

#include "broker/text/rough_amounts.hpp"
#include "tools/naru/admin/sink_rewind_command.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/cli/time_argument.hpp"

namespace naru::tools {
namespace {

std::string duration_cell(const Json& sink, std::string_view member) {
  return format_duration(Seconds{find_member(sink, member).get<std::int64_t>()});
}

// On stderr, because scripts count the rows and columns of the table.
void warn_of_retention(const Json& sink) {
  if (!sink.contains("retention_in_s")) return;
  const Seconds left{sink.at("retention_in_s").get<std::int64_t>()};
  print_error("sink " + member_cell(sink, "name") + " is " + member_cell(sink, "state") +
              "; the retention of stream " + member_cell(sink, "from") +
              naru::broker::describe_retention_in(left));
}

Outcome list_sinks(ControlClient& broker, bool json) {
  const auto answer = broker.get("/v1/sinks");
  if (!answer) return answer.error();
  const Json sinks = find_member(*answer, "sinks");
  print_list(sinks,
             {{"NAME", "name"},
              {"FROM", "from"},
              {"STATE", "state"},
              {"SINCE", "since_s", duration_cell},
              {"LAG", "lag"},
              {"OLDEST", "lag_s", duration_cell},
              {"DELIVERED", "delivered"},
              {"DEAD LETTERS", "dead_letters"},
              {"LOST", "lost"},
              {"LAST ERROR", "last_error"}},
             json);
  if (!json) std::for_each(sinks.begin(), sinks.end(), warn_of_retention);
  return ExitCode::done;
}

Outcome run_sources(ControlClient& broker, bool json) {
  return print_list_in(broker.get("/v1/sinks"), "sources",
                       {{"NAME", "name"},
                        {"FROM", "from"},
                        {"TO", "to"},
                        {"STATE", "state"},
                        {"SINCE", "since_s", duration_cell},
                        {"LAG", "lag"},
                        {"PUBLISHED", "published"},
                        {"DEAD LETTERS", "dead_letters"},
                        {"LOST", "lost_records"},
                        {"LAST ERROR", "last_error"}},
                       json);
}

Outcome run_change(ControlClient& broker, bool json, const std::string& name, const char* change) {
  const auto told =
      broker.call({.method = "POST", .path = "/v1/sinks/" + percent_encode(name) + "/" + change});
  if (!told) return told.error();
  warn_of_unreached_nodes(broker, *told);
  if (find_member(*told, "stored") == Json(false))
    print_error("the cluster could not store this; repeat it when naru status is green");
  print_answer(*told, json, "sink " + name + ": " + change + "d\n");
  return ExitCode::done;
}

Outcome run_sink_test(ControlClient& broker, bool json, const std::string& name, const char*) {
  const auto answer = broker.call({.method = "POST",
                                   .path = "/v1/sinks/" + percent_encode(name) + "/test",
                                   .limit = Seconds{120}});
  if (!answer) return with_remedy(answer.error(), "naru sinks");
  const bool is_ok = find_member(*answer, "ok") == true;
  print_answer(
      *answer, json,
      "sink " + name + (is_ok ? ": ok: " : ": failed: ") + member_cell(*answer, "detail") + "\n");
  return is_ok ? ExitCode::done : ExitCode::not_done;
}

void add_change(CLI::App& sinks, Invocation& invocation, const char* change, const char* help,
                decltype(&run_change) run = run_change) {
  const auto name = std::make_shared<std::string>();
  const std::string example = std::string{"sinks "} + change + " main";
  const auto run_named = [name, change, run](ControlClient& broker, bool json) {
    return run(broker, json, *name, change);
  };
  CLI::App& command =
      add_api_command(sinks, invocation, {change, help, example.c_str(), run_named});
  add_required(command, "sink", *name, "Sink name")->type_name("NAME");
}

}  // namespace

void add_sinks_command(CLI::App& app, Invocation& invocation) {
  add_api_command(app, invocation,
                  {"sources", "Show the state and lag of Kafka sources", "sources", run_sources});
  CLI::App& sinks =
      add_api_command(app, invocation,
                      {"sinks", "Show the state and lag of sinks", "sinks pause main", list_sinks});
  sinks.require_subcommand(0, 1);
  sinks.fallthrough();
  add_change(sinks, invocation, "pause", "Pause delivery until the sink is resumed");
  add_change(sinks, invocation, "resume", "Resume delivery from where it was paused");
  add_sink_rewind_command(sinks, invocation);
  add_change(sinks, invocation, "test",
             "Check the target's address, credentials and permissions; exit 1 if one is wrong or "
             "the sink is stalled",
             run_sink_test);
}

}  // namespace naru::tools
