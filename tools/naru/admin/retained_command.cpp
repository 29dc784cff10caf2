// tools/naru/admin/retained_command.cpp: `naru retained`, looking at retained messages and clearing
// them.
#include <memory>

#include <CLI/CLI.hpp>

#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/confirmation.hpp"
#include "tools/naru/cli/known_names.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/manage/record_loss.hpp"

namespace naru::tools {
namespace {

struct RetainedOptions {
  std::string filter;
  std::uint64_t limit = no_limit;
  Confirmation confirmation{Confirmation::InScript::needs_yes};
};

void print_retained(const Json& list, bool json) {
  print_list(list,
             {{"TOPIC", "topic"},
              {"BYTES", "payload_bytes"},
              {"QOS", "qos"},
              {"CLIENT", "client_id"},
              {"RECEIVED", "received_at"},
              {"EXPIRES", "expires_at"}},
             json);
}

Outcome run_list(ControlClient& broker, bool json, const RetainedOptions& options) {
  warn_of_asterisk(options.filter);
  std::string path = "/v1/retained?";
  if (!options.filter.empty()) path += "filter=" + percent_encode(options.filter) + "&";
  const auto list =
      collect_pages(broker, {.path = path, .name = "retained", .limit = options.limit});
  if (!list) return list.error();
  print_retained(*list, json);
  return ExitCode::done;
}

Outcome run_clear(ControlClient& broker, bool json, const RetainedOptions& options) {
  warn_of_asterisk(options.filter);
  const std::string path = "/v1/retained?filter=" + percent_encode(options.filter) + "&";
  const bool lists_first = options.confirmation.is_needed();
  if (lists_first) {
    const auto list = collect_pages(broker, {.path = path, .name = "retained"});
    if (!list) return list.error();
    print_retained(*list, json);
    if (list->empty()) return ExitCode::done;
    const auto meant = options.confirmation.require(
        broker, "these " + std::to_string(list->size()) + " would be cleared");
    if (!meant) return meant.error();
  }
  const auto cleared =
      collect_pages(broker, {.method = "DELETE", .path = path, .name = "retained"});
  if (!cleared) return cleared.error();
  if (lists_first) {
    print_error(count_text(cleared->size(), "retained message") + " cleared");
  } else {
    print_retained(*cleared, json);
  }
  return ExitCode::done;
}

}  // namespace

void add_retained_command(CLI::App& app, Invocation& invocation) {
  CLI::App& retained = add_command_group(app, "retained", "List or clear retained messages",
                                         "retained list 'vehicles/+/state'");
  const auto options = std::make_shared<RetainedOptions>();

  CLI::App& list =
      add_api_command(retained, invocation,
                      {"list", "List topics that have a retained message",
                       "retained list 'vehicles/+/state' --json", with_options(run_list, options)});
  list.add_option("filter", options->filter, "Topic filter (default: all topics)");
  list.add_option("--limit", options->limit, "List at most this many (default: all)")
      ->check(CLI::Range(1, 10'000'000));

  CLI::App& clear =
      add_api_command(retained, invocation,
                      {"clear", "Remove the retained messages that match",
                       "retained clear 'old/#' --yes", with_options(run_clear, options)});
  add_required(clear, "filter", options->filter, "Topic filter");
  options->confirmation.add_flag(clear);
}

}  // namespace naru::tools
