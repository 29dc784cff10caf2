// tools/naru/admin/sinks_command.cpp: `naru sinks` and `naru sources`, how far records have
// come on their way elsewhere, and here.
#include <memory>

#include <CLI/CLI.hpp>

#include "tools/naru/admin/sink_rewind_command.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/control_client.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/cli/time_argument.hpp"

namespace naru::tools {
namespace {

std::string duration_cell(const Json& sink, std::string_view member) {
  return format_duration(Seconds{find_member(sink, member).get<std::int64_t>()});
}

Outcome list_sinks(const Invocation& invocation) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const auto answer = broker->get("/v1/sinks");
  if (!answer) return answer.error();
  const Json sinks = find_member(*answer, "sinks");
  const Shape shape = output_shape(invocation.json);
  if (shape == Shape::json) {
    print_json(sinks);
    return ExitCode::done;
  }
  Table table{{"NAME", "FROM", "STATE", "SINCE", "LAG", "OLDEST", "DELIVERED", "DEAD LETTERS",
               "LOST", "LAST ERROR"}};
  for (const Json& sink : sinks) {
    const auto at = [&](std::string_view member) { return member_cell(sink, member); };
    table.add({at("name"), at("from"), at("state"), duration_cell(sink, "since_s"), at("lag"),
               duration_cell(sink, "lag_s"), at("delivered"), at("dead_letters"), at("lost"),
               at("last_error")});
  }
  print(table.text(shape));
  return ExitCode::done;
}

Outcome run_sources(const Invocation& invocation) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const auto answer = broker->get("/v1/sinks");
  if (!answer) return answer.error();
  const Json sources = find_member(*answer, "sources");
  const Shape shape = output_shape(invocation.json);
  if (shape == Shape::json) {
    print_json(sources);
    return ExitCode::done;
  }
  Table table{{"NAME", "FROM", "TO", "STATE", "SINCE", "LAG", "PUBLISHED", "DEAD LETTERS", "LOST",
               "LAST ERROR"}};
  for (const Json& source : sources) {
    const auto at = [&](std::string_view member) { return member_cell(source, member); };
    table.add({at("name"), at("from"), at("to"), at("state"), duration_cell(source, "since_s"),
               at("lag"), at("published"), at("dead_letters"), at("lost_records"),
               at("last_error")});
  }
  print(table.text(shape));
  return ExitCode::done;
}

Outcome run_change(const Invocation& invocation, const std::string& name, const char* change) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const auto told =
      broker->call({.method = "POST", .path = "/v1/sinks/" + percent_encode(name) + "/" + change});
  if (!told) return told.error();
  warn_of_unreached_nodes(*told);
  if (find_member(*told, "stored") == Json(false))
    print_error("the cluster could not store this; repeat it when naru status is green");
  print("sink " + name + ": " + change + "d\n");
  return ExitCode::done;
}

Outcome run_sink_test(const Invocation& invocation, const std::string& name, const char*) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const auto answer = broker->call({.method = "POST",
                                    .path = "/v1/sinks/" + percent_encode(name) + "/test",
                                    .limit = Seconds{120}});
  if (!answer) return with_remedy(answer.error(), "naru sinks");
  const bool is_ok = find_member(*answer, "ok") == true;
  if (output_shape(invocation.json) == Shape::json) {
    print_json(*answer);
  } else {
    print("sink " + name + (is_ok ? ": ok: " : ": failed: ") + member_cell(*answer, "detail") +
          "\n");
  }
  return is_ok ? ExitCode::done : ExitCode::not_done;
}

void add_change(CLI::App& sinks, Invocation& invocation, const char* change, const char* help,
                decltype(&run_change) run = run_change) {
  CLI::App* command = sinks.add_subcommand(change, help);
  const auto name = std::make_shared<std::string>();
  command->add_option("sink", *name, "Sink name")
      ->type_name("NAME")
      ->required()
      ->check(refuse_empty);
  command->footer(std::string{"Example: naru sinks "} + change + " main");
  command->callback([&invocation, name, change, run] {
    invocation.run = [&invocation, name, change, run] { return run(invocation, *name, change); };
  });
}

void add_sources(CLI::App& app, Invocation& invocation) {
  CLI::App* sources = app.add_subcommand("sources", "Show the state and lag of Kafka sources");
  sources->footer("Example: naru sources");
  sources->callback(
      [&invocation] { invocation.run = [&invocation] { return run_sources(invocation); }; });
}

}  // namespace

void add_sinks_command(CLI::App& app, Invocation& invocation) {
  add_sources(app, invocation);
  CLI::App* sinks = app.add_subcommand("sinks", "Show the state and lag of sinks");
  sinks->require_subcommand(0, 1);
  sinks->fallthrough();
  add_change(*sinks, invocation, "pause", "Pause delivery until the sink is resumed");
  add_change(*sinks, invocation, "resume", "Resume delivery from where it was paused");
  add_sink_rewind_command(*sinks, invocation);
  add_change(*sinks, invocation, "test",
             "Check the target's address, credentials and permissions; exit 1 if one is wrong or "
             "the sink is stalled",
             run_sink_test);
  sinks->footer("Example: naru sinks pause main");
  sinks->callback([sinks, &invocation] {
    if (!sinks->get_subcommands().empty()) return;
    invocation.run = [&invocation] { return list_sinks(invocation); };
  });
}

}  // namespace naru::tools
