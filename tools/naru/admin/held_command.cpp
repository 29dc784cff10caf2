// tools/naru/admin/held_command.cpp
//
// `naru held`: the commands that wait for an operator after a restore or a start with a wrong
// clock.
#include <CLI/CLI.hpp>

#include "storage/base/clock.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/confirmation.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/manage/record_loss.hpp"

namespace naru::tools {
namespace {

struct HeldOptions {
  bool releases = false, cancels = false;
  Confirmation confirmation;
};

void print_held(const Json& held) {
  const Json commands = find_member(held, "commands");
  print_list(commands,
             {{"DEVICE", "device"},
              {"ID", "id"},
              {"NAME", "name"},
              {"CREATED", "created_at"},
              {"EXPIRES", "expires_at"},
              {"REASON", "reason"}},
             false);
  if (!commands.empty())
    print_error(member_cell(held, "count") + " held in all; decide with --release or --cancel");
}

Outcome run_held(ControlClient& broker, bool json, const HeldOptions& options) {
  const std::string path = "/v1/held-commands";
  const bool decides = options.releases || options.cancels;
  if (decides && options.confirmation.is_needed()) {
    const auto listed = broker.get(path);
    if (!listed) return listed.error();
    if (options.releases) print_warnings(*listed);
    const auto meant = options.confirmation.require(
        broker, count_text(find_member(*listed, "count"), "held command") +
                    (options.cancels ? " would be cancelled" : " would be released"));
    if (!meant) return meant.error();
  }
  const std::string decision =
      options.releases ? "/release?now=" + std::to_string(SystemClock{}.wall()) : "/cancel";
  const auto held =
      decides ? broker.call({.method = "POST", .path = path + decision, .limit = Seconds{60}})
              : broker.get(path);
  if (!held) return held.error();
  print_warnings(*held);
  if (json) {
    print_json(*held);
  } else if (decides) {
    print((options.releases ? "released: " : "cancelled: ") + member_cell(*held, "count") + "\n");
  } else {
    print_held(*held);
  }
  return ExitCode::done;
}

}  // namespace

void add_held_command(CLI::App& app, Invocation& invocation) {
  const auto options = std::make_shared<HeldOptions>();
  CLI::App& command = add_api_command(
      app, invocation,
      {"held",
       "List, release or cancel the commands that a restore, data loss or a wrong clock holds",
       "held --cancel", with_options(run_held, options)});
  CLI::Option* release =
      command.add_flag("--release", options->releases,
                       "Deliver all of them that have not expired by the clock as it is now");
  command.add_flag("--cancel", options->cancels, "Cancel all of them")->excludes(release);
  options->confirmation.add_flag(command);
}

}  // namespace naru::tools
