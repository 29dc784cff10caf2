// tools/naru/cli/api_command.cpp
#include "tools/naru/cli/api_command.hpp"

#include <CLI/CLI.hpp>

#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/command_words.hpp"
#include "tools/naru/cli/time_argument.hpp"

namespace naru::tools {

CLI::App& add_command_group(CLI::App& app, const char* name, const char* help,
                            const char* example) {
  CLI::App* const group = app.add_subcommand(name, help);
  group->require_subcommand(1);
  group->fallthrough();
  group->footer(std::string{"Example: naru "} + example);
  return *group;
}

void set_api_run(Invocation& invocation, ApiRun run) {
  invocation.run = [&invocation, run = std::move(run)]() -> Outcome {
    auto broker = ControlClient::open(invocation.api);
    if (!broker) return broker.error();
    return run(*broker, invocation.json);
  };
}

CLI::App& add_api_command(CLI::App& parent, Invocation& invocation, ApiCommand command) {
  CLI::App* const added = parent.add_subcommand(command.name, command.help);
  added->footer(std::string{command.notes} + "Example: naru " + command.example);
  added->callback([&invocation, added, run = std::move(command.run)] {
    if (!has_own_subcommand(*added)) set_api_run(invocation, run);
  });
  return *added;
}

CLI::Option* add_required(CLI::App& command, const char* name, std::string& value,
                          const std::string& help) {
  return command.add_option(name, value, help)->required()->check(refuse_empty);
}

CLI::Option* add_nonempty(CLI::App& command, const char* name, const char* type, std::string& value,
                          const std::string& help) {
  return command.add_option(name, value, help)->type_name(type)->check(refuse_empty);
}

void print_answer(const Json& answer, bool json, std::string_view text) {
  json ? print_json(answer) : print(text);
}

void print_object(const Json& value, bool json) {
  if (json) return void(print_json(value));
  Json readable = value;
  for (auto& [name, member] : readable.items()) {
    const bool is_time = name.ends_with("_at") || name == "last_seen";
    if (!is_time || !member.is_number_unsigned()) continue;
    const auto time = member.get<WallMillis>();
    member = time == 0 ? Json() : Json(format_time(time));  // The API has 0 for "never".
  }
  print_leaves(readable, false);
}

void warn_of_unreached_nodes(ControlClient& broker, const Json& answer) {
  if (!answer.contains("missing")) return;
  print_error("nodes " + broker.members().list(answer.at("missing")) +
              " did not confirm the change; they apply it when they reach the cluster again");
}

}  // namespace naru::tools
