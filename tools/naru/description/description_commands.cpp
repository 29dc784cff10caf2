// tools/naru/description/description_commands.cpp
#include "tools/naru/description/description_commands.hpp"

#include <CLI/CLI.hpp>

#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/confirmation.hpp"
#include "tools/naru/description/definition_routes.hpp"
#include "tools/naru/description/description_files.hpp"
#include "tools/naru/description/plan_checks.hpp"
#include "tools/naru/manage/record_loss.hpp"

namespace naru::tools {
namespace {

struct ApplyOptions {
  std::vector<std::string> paths;
  bool prunes = false, is_dry_run = false;
  Confirmation confirmation{Confirmation::InScript::needs_yes};
};

struct CheckedPlan {
  ChangePlan changes;
  std::map<DefinitionId, RecordLoss> losses;
  std::size_t spared = 0;  // How many definitions only --prune would delete.
};

Outcome run_export(ControlClient& broker, bool json, const std::string& directory) {
  const auto present = read_broker_definitions(broker);
  if (!present) return present.error();
  if (directory.empty() || directory == "-") {
    print(format_description(present->defined, present->defined.kinds));
    return ExitCode::done;
  }
  const auto files = write_description(present->defined, directory);
  if (!files) return files.error();
  const std::size_t count = present->defined.definitions.size();
  print_answer(Json{{"definitions", count}, {"files", *files}}, json,
               "exported " + count_text(Json(count), "definition") + " to " + directory + "\n");
  return ExitCode::done;
}

void warn_of_undescribed_kinds(const Description& wanted, const Description& defined) {
  std::set<const DefinitionKind*> known = wanted.kinds;
  for (const auto& [id, stored] : defined.definitions) {
    if (!known.insert(id.kind).second) continue;
    print_error(std::string{"\""} + id.kind->collection +
                "\" is not pruned, because no file has that key");
  }
}

Result<void> add_deletions(ControlClient& broker, const ChangePlan& deletions, ChangePlan& plan) {
  for (const PlannedChange& change : deletions) {
    const Result<bool> is_of_file = is_stream_of_file(broker, change.id);
    if (!is_of_file) return is_of_file.error();
    if (*is_of_file) {
      print_error(change.id.label() + " is not pruned, because the configuration file has it too");
    } else {
      plan.push_back(change);
    }
  }
  return {};
}

std::optional<RecordLoss> find_record_loss(ControlClient& broker, const PlannedChange& change) {
  if (change.id.is(storage::stream_kind))
    return loss_of_stream_change(broker, change.id.name, change.after);
  if (change.id.is(storage::sink_definition_kind))
    return loss_of_sink_change(broker, change.id.name, change.after);
  return std::nullopt;
}

// Reads the files and the broker, and prints all faults of the files. Changes nothing.
Result<CheckedPlan> make_checked_plan(ControlClient& broker, const ApplyOptions& options) {
  const auto wanted = read_description(options.paths);
  if (!wanted) return wanted.error();
  const auto present = read_broker_definitions(broker);
  if (!present) return present.error();
  CheckedPlan plan{.changes = plan_writes(*wanted, *present), .losses = {}};
  const ChangePlan deletions = plan_deletions(*wanted, *present);
  if (options.prunes) {
    if (wanted->definitions.empty() && !deletions.empty())
      return Error{Errc::invalid, "--prune is refused, because the files have no definitions"};
    warn_of_undescribed_kinds(*wanted, present->defined);
    if (const auto added = add_deletions(broker, deletions, plan.changes); !added)
      return added.error();
  } else {
    plan.spared = deletions.size();
  }
  const auto faults = find_plan_faults(broker, plan.changes, *present);
  if (!faults) return faults.error();
  std::ranges::for_each(*faults, print_error);
  if (!faults->empty())
    return Error{Errc::invalid,
                 count_text(Json(faults->size()), "error") + "; nothing was changed"};
  for (const PlannedChange& change : plan.changes) {
    const bool is_new =
        change.action == ApplyAction::created && !present->others.contains(change.id);
    if (is_new || change.action == ApplyAction::unchanged) continue;
    if (auto loss = find_record_loss(broker, change))
      plan.losses.emplace(change.id, std::move(*loss));
  }
  return plan;
}

void print_expected_losses(const CheckedPlan& plan) {
  for (const auto& [id, loss] : plan.losses) print_error(loss.expected);
}

Json change_json(const PlannedChange& change) {
  return {{"kind", change.id.kind_name()},
          {"name", change.id.name},
          {"action", name_of(change.action)}};
}

std::string change_line(const PlannedChange& change) {
  return printable(change.id.label()) + " " + name_of(change.action);
}

Outcome print_differences(ControlClient& broker, bool json, const ApplyOptions& options) {
  const auto plan = make_checked_plan(broker, options);
  if (!plan) return plan.error();
  ExitCode code = ExitCode::done;
  for (const PlannedChange& change : plan->changes) {
    if (change.action == ApplyAction::unchanged) continue;
    code = ExitCode::not_done;
    const std::vector<std::string> lines = describe_difference(change);
    Json answer = change_json(change);
    answer["difference"] = lines;
    std::string text = change_line(change) + "\n";
    for (const std::string& line : lines) text.append(printable(line)).append("\n");
    print_answer(answer, json, text);
  }
  print_expected_losses(*plan);
  if (plan->spared != 0) {
    print_error("the broker has " + count_text(Json(plan->spared), "definition") +
                " that the files lack; add --prune to see which");
  }
  if (!written_out()) return Error{Errc::io, "the difference is incomplete"};
  return code;
}

Outcome run_diff(ControlClient& broker, bool json, const ApplyOptions& options) {
  Outcome outcome = print_differences(broker, json, options);
  // Status 1 means a difference, so no error may have it.
  if (outcome || exit_code_of(outcome.error()) != ExitCode::not_done) return outcome;
  return Error{Errc::invalid, outcome.error().text};
}

Outcome send_plan(ControlClient& broker, bool json, const CheckedPlan& plan) {
  Json unconfirmed = Json::object();  // The last answer that names unreachable nodes.
  for (const PlannedChange& change : plan.changes) {
    const bool is_sent = change.action != ApplyAction::unchanged;
    const Result<Json> answer =
        is_sent ? send_change(broker, change) : Result<Json>{Json::object()};
    if (!answer) {
      const Error& error = answer.error();
      return Error{error.code == Errc::unavailable ? error.code : Errc::refused,
                   change.id.label() + ": " + error.text +
                       "; the earlier changes are in force, and applying again continues here"};
    }
    print_answer(change_json(change), json, change_line(change) + "\n");
    if (const auto loss = plan.losses.find(change.id); loss != plan.losses.end())
      print_error(loss->second.done);
    for (const Json& warning : find_member(*answer, "warnings"))
      print_error(change.id.label() + ": " + cell(warning));
    if (answer->contains("missing")) unconfirmed = *answer;
  }
  warn_of_unreached_nodes(broker, unconfirmed);
  return ExitCode::done;
}

Outcome run_apply(ControlClient& broker, bool json, const ApplyOptions& options) {
  const auto plan = make_checked_plan(broker, options);
  if (!plan) return plan.error();
  if (options.is_dry_run) {
    for (const PlannedChange& change : plan->changes)
      print_answer(change_json(change), json, change_line(change) + " (dry run)\n");
    print_expected_losses(*plan);
    return ExitCode::done;
  }
  if (!plan->losses.empty() && options.confirmation.is_needed()) {
    print_expected_losses(*plan);
    const auto meant = options.confirmation.require(broker, "applying would give up these records");
    if (!meant) return meant.error();
  }
  return send_plan(broker, json, *plan);
}

void add_file_options(CLI::App& command, ApplyOptions& options, const char* prune_help) {
  command
      .add_option("-f,--filename", options.paths,
                  "File, directory of *.json files, or - for standard input; may be repeated")
      ->type_name("PATH")
      ->required()
      ->check(refuse_empty);
  command.add_flag("--prune", options.prunes, prune_help);
}

}  // namespace

void add_description_commands(CLI::App& app, Invocation& invocation) {
  const auto directory = std::make_shared<std::string>();
  CLI::App& exporting =
      add_api_command(app, invocation,
                      {"export", "Write everything that is defined through the API as JSON files",
                       "export fleet/", with_options(run_export, directory)});
  add_nonempty(exporting, "directory", "DIRECTORY", *directory,
               "Gets a file for each kind of definition (default: print one file)");

  const auto options = std::make_shared<ApplyOptions>();
  CLI::App& diff = add_api_command(
      app, invocation,
      {"diff", "Show how the broker differs from files; exit 1 if it does",
       "diff -f fleet/ --prune", with_options(run_diff, options),
       "Exits with status 0 without a difference, 1 with a difference, and 2 or 3 on an error.\n"});
  add_file_options(diff, *options, "Also show the definitions that the files lack");

  CLI::App& apply = add_api_command(app, invocation,
                                    {"apply", "Make the broker's definitions match files",
                                     "apply -f fleet/", with_options(run_apply, options)});
  add_file_options(apply, *options,
                   "Delete the definitions that the files lack, of the kinds that the files have");
  apply.add_flag("--dry-run", options->is_dry_run, "Check the files, and only print the changes");
  options->confirmation.add_flag(apply);
}

}  // namespace naru::tools
