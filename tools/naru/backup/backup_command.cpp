// tools/naru/backup/backup_command.cpp
#include "tools/naru/backup/backup_command.hpp"

#include <thread>

#include <CLI/CLI.hpp>

#include "tools/naru/backup/restore_site.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/time_argument.hpp"

namespace naru::tools {
namespace {

constexpr Millis backup_poll_interval{100};

void print_backups(const Json& backups, const std::string& destination, bool json) {
  if (json) return void(print_json(Json{{"destination", destination}, {"backups", backups}}));
  Table table{{"NAME", "TAKEN", "OF", "BYTES", "SENT", "CONTENT"}};
  for (const Json& each : backups) {
    const bool is_damaged = each.value("is_damaged", false);
    const char* const content = each.value("has_site_files", false)
                                    ? "data, configuration and keys"
                                    : "data only, without configuration and keys";
    table.add({member_cell(each, "name"),
               is_damaged ? "-" : format_time(each.value("taken_at", WallMillis{0})),
               each.value("is_cluster", false) ? "cluster" : "node", member_cell(each, "bytes"),
               member_cell(each, "sent_bytes"), is_damaged ? "damaged" : content});
  }
  print(table.text(output_shape(false)));
}

Outcome list_through_broker(const Invocation& invocation) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const auto answer = broker->get("/v1/backups");
  if (!answer) return answer.error();
  const std::string destination = member_cell(*answer, "destination");
  if (answer->contains("failure"))
    print_error("the last backup has failed: " + member_cell(*answer, "failure"));
  if (!answer->contains("backups"))
    return Error{Errc::busy, "the broker has not read " + destination + " yet; try again"};
  print_backups(answer->at("backups"), destination, invocation.json);
  return ExitCode::done;
}

Outcome run_backup_list(const Invocation& invocation, const RestoreChoices& choices) {
  if (choices.source == SourceChoices{}) return list_through_broker(invocation);
  const auto source = open_backup_source(choices.source);
  if (!source) return source.error();
  print_backups(broker::describe_backups(source->backups), source->destination->name(),
                invocation.json);
  return ExitCode::done;
}

Outcome run_backup_now(ControlClient& broker, bool json) {
  const auto request = broker.call({.method = "POST", .path = "/v1/backups"});
  if (!request) return request.error();
  for (;; std::this_thread::sleep_for(backup_poll_interval)) {
    const auto state = broker.get("/v1/backups");
    if (!state) return state.error();
    if (state->value("is_running", false)) continue;
    if (state->contains("failure"))
      return Error{Errc::io, "the backup has failed: " + member_cell(*state, "failure")};
    const Json backups = find_member(*state, "backups");
    if (backups.empty() || backups.back().at("taken_at") < request->at("requested_at"))
      return Error{Errc::busy, "another node has taken over the backups; repeat the command"};
    print_object(backups.back(), json);
    return ExitCode::done;
  }
}

CLI::App& add_source_command(CLI::App& group, Invocation& invocation, const char* name,
                             const char* help, const std::shared_ptr<RestoreChoices>& choices,
                             Outcome (*run)(const Invocation&, const RestoreChoices&)) {
  CLI::App& command = *group.add_subcommand(name, help);
  SourceChoices& source = choices->source;
  add_nonempty(command, "destination", "DESTINATION", source.destination,
               "A directory or s3://BUCKET/PREFIX (default: that of the section backup)");
  add_nonempty(command, "--keyfile", "FILE", source.keyfile, "The key that encrypts the backups");
  add_nonempty(command, "--endpoint", "URL", source.endpoint,
               "An S3-compatible server (default: Amazon S3)");
  add_nonempty(command, "--region", "REGION", source.region,
               "The bucket's region (default: $AWS_REGION)");
  add_nonempty(
      command, "--config", "FILE", source.config_file,
      std::string{"narud's configuration; its section backup has the defaults (default: "} +
          service_config + ")");
  command.callback([&invocation, choices, run] {
    invocation.run = [&invocation, choices, run] { return run(invocation, *choices); };
  });
  return command;
}

}  // namespace

void add_backup_command(CLI::App& app, Invocation& invocation) {
  CLI::App& group =
      add_command_group(app, "backup", "List, take or restore scheduled backups", "backup list");
  const auto choices = std::make_shared<RestoreChoices>();
  add_source_command(group, invocation, "list", "List the backups, the oldest first", choices,
                     run_backup_list)
      .footer(
          "With a destination or one of these options, it reads the destination without a broker.\n"
          "Example: naru backup list");
  add_api_command(
      group, invocation,
      {"now", "Take a backup, and wait until it is verified", "backup now", run_backup_now});

  CLI::App& restore = add_source_command(group, invocation, "restore",
                                         "Restore a node or a cluster on this empty machine",
                                         choices, restore_site);
  invocation.declare_offline(restore, {"needs the files of a node; run it on that machine"});
  add_nonempty(restore, "--backup", "NAME", choices->backup, "The backup (default: the newest)");
  add_nonempty(restore, "--until", "TIME", choices->until,
               "Restore nothing that happened after this time, such as 2027-01-09T12:00Z or -2h");
  add_nonempty(restore, "--data", "PATH", choices->data,
               "The data directory (default: that of the configuration)");
  add_nonempty(restore, "--address", "HOST[:PORT]", choices->address,
               "Where other nodes reach this one (default: the address of the default route)");
  restore.footer(
      "Restores the data, the configuration and the files that it names, and restarts a running\n"
      "narud that has no data. A configuration that has a section backup is not changed.\n"
      "Credentials come from that section, or from the usual AWS variables and files.\n"
      "Example: naru backup restore s3://fleet/naru --keyfile backup.key --region eu-west-1");
}

}  // namespace naru::tools
