// tools/naru/admin/retained_command.cpp: `naru retained`, looking at retained messages and clearing
// them.
#include <memory>

#include <CLI/CLI.hpp>

#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/confirmation.hpp"
#include "tools/naru/cli/control_client.hpp"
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

Outcome run_list(const Invocation& invocation, const RetainedOptions& options) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  std::string path = "/v1/retained?";
  if (!options.filter.empty()) path += "filter=" + percent_encode(options.filter) + "&";
  const auto list =
      collect_pages(*broker, {.path = path, .name = "retained", .limit = options.limit});
  if (!list) return list.error();
  print_retained(*list, invocation.json);
  return ExitCode::done;
}

Outcome run_clear(const Invocation& invocation, const RetainedOptions& options) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const std::string path = "/v1/retained?filter=" + percent_encode(options.filter) + "&";
  const bool lists_first = options.confirmation.is_needed();
  if (lists_first) {
    const auto list = collect_pages(*broker, {.path = path, .name = "retained"});
    if (!list) return list.error();
    print_retained(*list, invocation.json);
    if (list->empty()) return ExitCode::done;
    const auto meant =
        options.confirmation.require("these " + std::to_string(list->size()) + " would be cleared");
    if (!meant) return meant.error();
  }
  const auto cleared =
      collect_pages(*broker, {.method = "DELETE", .path = path, .name = "retained"});
  if (!cleared) return cleared.error();
  if (lists_first) {
    print_error(count_text(cleared->size(), "retained message") + " cleared");
  } else {
    print_retained(*cleared, invocation.json);
  }
  return ExitCode::done;
}

}  // namespace

void add_retained_command(CLI::App& app, Invocation& invocation) {
  CLI::App* retained = app.add_subcommand("retained", "List or clear retained messages");
  retained->require_subcommand(1);
  retained->fallthrough();
  retained->footer("Example: naru retained list 'vehicles/+/state'");
  const auto options = std::make_shared<RetainedOptions>();

  CLI::App* list = retained->add_subcommand("list", "List topics that have a retained message");
  list->footer("Example: naru retained list 'vehicles/+/state' --json");
  list->add_option("filter", options->filter, "Topic filter (default: all topics)");
  list->add_option("--limit", options->limit, "List at most this many (default: all)")
      ->check(CLI::Range(1, 10'000'000));
  list->callback([&invocation, options] {
    invocation.run = [&invocation, options] { return run_list(invocation, *options); };
  });

  CLI::App* clear = retained->add_subcommand("clear", "Remove the retained messages that match");
  clear->footer("Example: naru retained clear 'old/#' --yes");
  clear->add_option("filter", options->filter, "Topic filter")->required()->check(refuse_empty);
  options->confirmation.add_flag(*clear);
  clear->callback([&invocation, options] {
    invocation.run = [&invocation, options] { return run_clear(invocation, *options); };
  });
}

}  // namespace naru::tools
