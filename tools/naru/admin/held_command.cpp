// tools/naru/admin/held_command.cpp
//
// `naru held`: the commands that wait for an operator after a restore or a start with a wrong
// clock.
#include <CLI/CLI.hpp>

#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/confirmation.hpp"
#include "tools/naru/cli/control_client.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/cli/time_argument.hpp"
#include "tools/naru/manage/record_loss.hpp"

namespace naru::tools {
namespace {

struct HeldOptions {
  bool releases = false, cancels = false;
  Confirmation confirmation;
};

void print_held(const Json& held, Shape shape) {
  Table table{{"DEVICE", "ID", "NAME", "CREATED", "EXPIRES", "REASON"}};
  const Json commands = find_member(held, "commands");
  for (const Json& each : commands) {
    table.add(
        {member_cell(each, "device"), member_cell(each, "id"), member_cell(each, "name"),
         format_time(each.value("created_at", WallMillis{0})),
         each.contains("expires_at") ? format_time(each.at("expires_at").get<WallMillis>()) : "-",
         member_cell(each, "reason")});
  }
  print(table.text(shape));
  if (!commands.empty())
    print_error(member_cell(held, "count") + " held in all; decide with --release or --cancel");
}

Outcome run_held(const Invocation& invocation, const HeldOptions& options) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const std::string path = "/v1/held-commands";
  if (options.cancels && options.confirmation.is_needed()) {
    const auto listed = broker->get(path);
    if (!listed) return listed.error();
    const auto meant = options.confirmation.require(
        count_text(find_member(*listed, "count"), "held command") + " would be cancelled");
    if (!meant) return meant.error();
  }
  const bool decides = options.releases || options.cancels;
  const auto held = decides
                        ? broker->call({.method = "POST",
                                        .path = path + (options.releases ? "/release" : "/cancel"),
                                        .limit = Seconds{60}})
                        : broker->get(path);
  if (!held) return held.error();
  const Shape shape = output_shape(invocation.json);
  if (shape == Shape::json) {
    print_json(*held);
  } else if (decides) {
    print((options.releases ? "released: " : "cancelled: ") + member_cell(*held, "count") + "\n");
  } else {
    print_held(*held, shape);
  }
  return ExitCode::done;
}

}  // namespace

void add_held_command(CLI::App& app, Invocation& invocation) {
  CLI::App* command = app.add_subcommand(
      "held", "List, release or cancel the commands that a restore or a wrong clock holds");
  const auto options = std::make_shared<HeldOptions>();
  CLI::Option* release =
      command->add_flag("--release", options->releases,
                        "Deliver all of them that have not expired by the clock as it is now");
  command->add_flag("--cancel", options->cancels, "Cancel all of them")->excludes(release);
  options->confirmation.add_flag(*command);
  command->footer("Example: naru held --cancel");
  command->callback([&invocation, options] {
    invocation.run = [&invocation, options] { return run_held(invocation, *options); };
  });
}

}  // namespace naru::tools
