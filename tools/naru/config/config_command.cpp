// tools/naru/config/config_command.cpp: `naru config`, a configuration before and while it is in
// force.
#include <memory>

#include <CLI/CLI.hpp>

#include "broker/app/reload/config_check.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/control_client.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/config/config_values.hpp"

namespace naru::tools {
namespace {

using broker::Problem;

constexpr long file_is_wrong = 422;  // The status of it.

Outcome run_reload(ControlClient& broker, bool json) {
  const auto answer =
      broker.call({.method = "POST", .path = "/v1/config/reload", .also_good = file_is_wrong});
  if (!answer) return answer.error();
  const Json refusal = find_member(*answer, "error");
  const ExitCode code = refusal.is_null() ? ExitCode::done : ExitCode::not_done;
  if (json) {
    print_json(*answer);
    return code;
  }
  if (refusal.is_string()) {
    print_error(refusal.get<std::string>());
    return code;
  }
  std::string text = "the configuration was reloaded\n";
  for (const Json& problem : find_member(*answer, "problems")) text += cell(problem) + "\n";
  print(text);
  return ExitCode::done;
}

Outcome run_check(const Invocation& invocation, const std::string& file) {
  const std::vector<Problem> problems = broker::check_config(file);
  const bool good = !broker::has_errors(problems);
  const Shape shape = output_shape(invocation.json);
  if (shape == Shape::json) {
    print_json(judgement(file, good, problems));
  } else if (shape == Shape::tabs) {
    Table table{{"KIND", "FILE", "LINE", "WHAT"}};
    for (const Problem& each : problems) {
      table.add({name_of(each.kind), each.file, each.line == 0 ? "-" : std::to_string(each.line),
                 printable(each.text)});
    }
    print(table.text(shape));
  } else {
    for (const Problem& each : problems) print(to_string(each) + "\n");
    if (good) print("the configuration is valid\n");
  }
  return good ? ExitCode::done : ExitCode::bad_arguments;
}

// Where a value comes from: FILE:LINE, the profile, or else the table of options.
std::string origin_of(const std::string& key, const broker::KeyPlaces& places) {
  const auto place = places.by_key.find(key);
  if (place == places.by_key.end()) return "default";
  return printable(place->second.file) + ":" + std::to_string(place->second.line);
}

std::string origin_of(const std::string& key, const broker::Config& config) {
  for (const broker::ProfileValue& each : values_from_profile(config)) {
    if (each.key == key) return std::string{"profile "}.append(name_of(config.profile));
  }
  return origin_of(key, config.places);
}

// Rows "global", KEY, VALUE, FROM and "listener 1883", KEY, VALUE, FROM. Owner: the Config, or the
// places of a section's keys.
template <class Owner>
void add_section(Table& table, const std::string& title, const Json& section, const Owner& owner) {
  for (const auto& [key, value] : section.items()) {
    if (key == "name") continue;
    const std::string from = origin_of(key, owner);
    if (!value.is_array()) table.add({title, key, cell(value), from});
    if (value.is_array() && value.empty()) table.add({title, key, "-", from});
    if (!value.is_array()) continue;
    for (const Json& each : value) table.add({title, key, cell(each), from});
  }
}

template <class Named>
void add_sections(Table& table, const std::string& word, const Json& list,
                  const std::vector<Named>& owners) {
  for (std::size_t n = 0; n < owners.size(); ++n) {
    const std::string title = word + " " + list[n]["name"].get<std::string>();
    add_section(table, title, list[n], owners[n].places);
  }
}

Outcome run_dump(const Invocation& invocation, const std::string& file) {
  const auto outcome = broker::load_config(file);
  if (!outcome.ok()) {
    print_problems(file, outcome.problems, invocation.json);
    return ExitCode::bad_arguments;
  }
  const Json values = config_values(outcome.config);
  const Shape shape = output_shape(invocation.json);
  if (shape == Shape::json) {
    print_json(values);
    return ExitCode::done;
  }
  const broker::Config& config = outcome.config;
  Table table{{"SECTION", "KEY", "VALUE", "FROM"}};
  add_section(table, "global", values["global"], config);
  add_sections(table, "listener", values["listeners"], config.listeners);
  add_sections(table, "stream", values["streams"], config.streams);
  add_sections(table, "rule", values["rules"], config.rules);
  add_sections(table, "alert", values["alerts"], config.alerts);
  add_sections(table, "trip", values["trips"], config.trips);
  add_sections(table, "zone", values["zones"], config.zones);
  add_sections(table, "command_grant", values["command_grants"], config.command_grants);
  add_sections(table, "mapping", values["mappings"], config.mappings);
  add_sections(table, "sink", values["sinks"], config.sinks);
  add_sections(table, "source", values["sources"], config.sources);
  add_sections(table, "connection", values["connections"], config.bridges);
  if (!config.cluster.name.empty()) {
    add_section(table, "cluster " + config.cluster.name, values["cluster"], config.cluster.places);
  }
  print(table.text(shape));
  return ExitCode::done;
}

Outcome run_reference(const Invocation& invocation) {
  const std::string page = broker::reference_page();
  print_answer(Json{{"markdown", page}}, invocation.json, page);
  return ExitCode::done;
}

CLI::App* add_on_file(CLI::App& config, Invocation& invocation, const char* name, const char* help,
                      Outcome (*run)(const Invocation&, const std::string&)) {
  CLI::App* command = config.add_subcommand(name, help);
  invocation.declare_offline(*command, uses_files);
  const auto file = std::make_shared<std::string>(service_config);
  add_nonempty(*command, "file", "FILE", *file, "Configuration file")->capture_default_str();
  command->callback([&invocation, file, run] {
    invocation.run = [&invocation, file, run] { return run(invocation, *file); };
  });
  return command;
}

}  // namespace

void add_config_command(CLI::App& app, Invocation& invocation) {
  CLI::App& config = add_command_group(app, "config", "Check, print and reload configurations",
                                       "config check /etc/naru/naru.conf && naru config reload");
  add_on_file(config, invocation, "check", "Report all errors in a configuration file", run_check)
      ->footer(
          "Example: naru config check /etc/naru/naru.conf\n\n"
          "Also reads the password, ACL and certificate files that the configuration names. To "
          "check write permissions, run `narud --check` as the broker's user. In a pipe, prints "
          "one problem per line: kind, file, line, message. Exits with status 0 if the file is "
          "valid, even with notices, and 2 if not.");
  add_on_file(config, invocation, "dump", "Print the effective value of every option", run_dump)
      ->footer(
          "Example: naru config dump naru.conf | grep max_\n\n"
          "Prints section, key, value (- if not set) and origin: FILE:LINE, the profile, or "
          "default. Secrets are not shown.");
  CLI::App* reference =
      config.add_subcommand("reference", "Print the configuration reference as Markdown");
  invocation.declare_offline(*reference, {"describes this program, without a broker"});
  reference->footer("Example: naru config reference | less");
  reference->callback(
      [&invocation] { invocation.run = [&] { return run_reference(invocation); }; });
  add_api_command(
      config, invocation,
      {"reload", "Reload the configuration and the files it names, as SIGHUP does",
       "config reload\n\n"
       "If any file is invalid, nothing changes, all errors are printed, and the exit status is 1.",
       run_reload});
}

}  // namespace naru::tools
