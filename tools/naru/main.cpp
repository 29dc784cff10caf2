// tools/naru/main.cpp: the command line of naru.
#include <clocale>
#include <csignal>
#include <exception>
#include <memory>
#include <span>
#include <sstream>

#include <CLI/CLI.hpp>

#include "storage/base/build_name.hpp"
#include "tools/naru/admin/drill_command.hpp"
#include "tools/naru/admin/lane_commands.hpp"
#include "tools/naru/backup/backup_command.hpp"
#include "tools/naru/cli/command_slips.hpp"
#include "tools/naru/cli/command_words.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/global_options.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/description/description_commands.hpp"

namespace naru::tools {
namespace {

constexpr const char* intro =
    "naru administers a Naru broker: status, clients, messages, commands and telemetry streams.\n\n"
    "`naru demo` starts a broker with 20 simulated cars, and shows what it can do.\n\n"
    "First steps, with a broker started by `narud --data ./var`:\n"
    "  naru status\n"
    "  naru sub -t 'vehicles/+/telemetry' -v\n"
    "  naru pub -t vehicles/car-0001/telemetry -m '{\"speed\":42}'\n"
    "  naru fleet --vehicles 20\n"
    "`naru COMMAND --help` shows an example of each.\n";

constexpr const char* closing_words =
    "\nExit codes: 0 success, 1 the operation failed, 2 invalid arguments, 3 the broker is "
    "unreachable.";

// Help and version go to stdout, as far as that can be written; what is wrong to stderr.
int end_of_parsing(CLI::App& app, const CLI::ParseError& error) {
  constexpr auto wrong = static_cast<int>(ExitCode::bad_arguments);
  const bool asked = error.get_exit_code() == 0;
  std::string fault = fault_of_command(app, asked);
  if (fault.empty() && !asked) fault = fault_of_option(app);
  if (!fault.empty()) {
    if (app.remaining(true).empty() && app.get_subcommands().empty()) {
      std::fputs(app.help().c_str(), stderr);  // naru alone.
    } else {
      print_error(fault);
    }
    return wrong;
  }
  std::ostringstream out, err;
  app.exit(error, out, err);
  std::fputs(err.str().c_str(), stderr);
  if (!asked) return wrong;
  print(out.str());
  const auto written = written_out();
  if (!written) print_error(written.error().text);
  return static_cast<int>(written ? ExitCode::done : ExitCode::not_done);
}

// `help COMMAND` says what `COMMAND --help` does, with what else may stand before or behind it.
void add_help_command(CLI::App& app, Invocation& invocation) {
  CLI::App* command = app.add_subcommand("help", "Show help for a command, as COMMAND --help does");
  // Like --help, it may be added to any command line.
  invocation.declare_offline(*command, {.instead = "", .accepts_all = true});
  const auto words = std::make_shared<std::vector<std::string>>();
  command->footer("Example: naru help clients kick");
  command->add_option("command", *words, "Command and subcommand (default: naru itself)")
      ->type_name("WORD");
  command->callback([&app, &invocation, words] {
    invocation.run = [&app, words]() -> Outcome {
      const CLI::App* found = &app;
      for (const std::string& word : *words) {
        const auto inner =
            found->get_subcommands([&](const CLI::App* each) { return each->check_name(word); });
        if (inner.empty()) return Error{Errc::invalid, no_such_command(*found, word)};
        found = inner.front();
      }
      print(found->get_formatter()->make_help(found, path_of(*found), CLI::AppFormatMode::Normal));
      return ExitCode::done;
    };
  });
}

void add_commands(CLI::App& app, Invocation& invocation) {
  using Add = void (*)(CLI::App&, Invocation&);
  std::vector<std::pair<CLI::App*, const char*>> headings;
  const auto add_task = [&](const char* heading, std::initializer_list<Add> adders) {
    const std::size_t earlier = app.get_subcommands({}).size();
    for (const Add add : adders) add(app, invocation);
    const std::vector<CLI::App*> all = app.get_subcommands({});
    for (CLI::App* const added : std::span{all}.subspan(earlier))
      headings.emplace_back(added, heading);
  };
  add_task("Support devices", {add_devices_command, add_history_commands, add_cmd_command,
                               add_campaign_command, add_firmware_command, add_held_command});
  add_task("Inspect MQTT", {add_pub_command, add_sub_command, add_clients_command,
                            add_subscriptions_command, add_retained_command});
  add_task("Define data flows, alerts and access",
           {add_stream_command, add_rule_command, add_sinks_command, add_definition_commands,
            add_token_command, add_bans_command, add_ca_command, add_passwd_command,
            add_description_commands});
  add_task("Operate a broker",
           {add_status_command, add_health_command, add_metrics_command, add_config_command,
            add_backup_command, add_store_command, add_import_command, add_context_command});
  add_task("Operate a cluster", {add_nodes_command, add_lanes_command, add_drain_command,
                                 add_routes_command, add_cluster_command});
  add_cluster_backup_commands(*app.get_subcommand("cluster"), invocation);
  add_task("Try and measure",
           {add_demo_command, add_fleet_command, add_bench_command, add_drill_command});
  add_task("Help", {add_completion_command, add_help_command});
  add_common_verbs(app);
  // A subcommand that is added later would inherit the heading.
  for (const auto& [command, heading] : headings) command->group(heading);
}

int run(int argc, char** argv) {
  CLI::App app{intro, "naru"};
  Invocation invocation;
  app.set_help_flag("-h,--help", "Show this help and exit");
  app.set_version_flag("--version", std::string{"naru "} + naru::build_name());
  app.footer(closing_words);
  add_global_options(app, invocation);
  app.require_subcommand(1);
  app.fallthrough();
  add_commands(app, invocation);
  try {
    parse_command_line(app, argc, argv);
  } catch (const CLI::ParseError& error) {
    return end_of_parsing(app, error);
  }
  const auto settled = settle_global_options(app, invocation);
  const Outcome outcome = settled ? invocation.run() : Outcome{settled.error()};
  const auto written = written_out();
  if (!written) print_error(written.error().text);
  if (!outcome) print_error(outcome.error().text);
  if (!outcome) return static_cast<int>(exit_code_of(outcome.error()));
  return static_cast<int>(written ? *outcome : ExitCode::not_done);
}

}  // namespace
}  // namespace naru::tools

int main(int argc, char** argv) {
  std::setlocale(LC_ALL, "C.UTF-8");
  std::signal(SIGPIPE, SIG_IGN);  // A closed pipe is an error of write, not the end of naru.
  try {
    return naru::tools::run(argc, argv);
  } catch (const std::exception& error) {
    naru::tools::print_error(error.what());
    return 1;
  }
}
