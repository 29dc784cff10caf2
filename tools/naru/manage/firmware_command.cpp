// tools/naru/manage/firmware_command.cpp: `naru firmware`, the files and their rollouts.
#include <CLI/CLI.hpp>

#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/cli/seconds_option.hpp"
#include "tools/naru/manage/campaign_command.hpp"

namespace naru::tools {
namespace {

struct FirmwareOptions {
  std::string file, name, version, field = "firmware";
  Confirmation deletion;
  // Of a rollout.
  std::string pattern, list, id, guard, earlier;
  std::uint64_t guard_age_s = 0, expires_s = 0;
  std::optional<std::uint64_t> guard_for_s;
  bool waits = false;
  CampaignOptions campaign;
};

std::string firmware_path(const FirmwareOptions& options) {
  return "/v1/firmware/" + percent_encode(options.name) + '/' + percent_encode(options.version);
}

Outcome add_firmware(ControlClient& broker, bool json, const FirmwareOptions& options) {
  const auto file = broker.call({.method = "PUT",
                                 .path = firmware_path(options),
                                 .limit = std::chrono::hours{24},
                                 .file = options.file});
  if (!file) return file.error();
  warn_of_unreached_nodes(broker, *file);
  print_object(*file, json);
  return ExitCode::done;
}

Outcome list_firmware(ControlClient& broker, bool json) {
  const auto files = broker.get("/v1/firmware");
  if (files && files->at("enabled") == Json(false))
    print_error("firmware is not turned on; set firmware_url on every node, and restart");
  return print_list_in(files, "files",
                       {{"NAME", "name"},
                        {"VERSION", "version"},
                        {"BYTES", "size"},
                        {"ADDED", "created_at"},
                        {"SHA-256", "sha256"}},
                       json);
}

Outcome delete_firmware(ControlClient& broker, bool json, const FirmwareOptions& options) {
  const auto meant = options.deletion.require(
      broker, in_quotes(options.name + ' ' + options.version) + " could not be rolled out again");
  if (!meant) return meant.error();
  const auto file = broker.call(
      {.method = "DELETE", .path = firmware_path(options), .limit = cluster_change_time});
  if (!file) return file.error();
  print_answer(*file, json, "");
  return ExitCode::done;
}

Outcome list_versions(ControlClient& broker, bool json, const FirmwareOptions& options) {
  auto counts = broker.get("/v1/firmware-versions?field=" + percent_encode(options.field));
  if (!counts) return counts.error();
  if (json) {  // The list alone would hide the devices without a known version.
    print_answer(*counts, json, "");
    return ExitCode::done;
  }
  for (const char* const rest : {"others", "unknown"}) {
    if (counts->at(rest) == Json(0)) continue;
    const Json row{{"version", std::string{"("} + rest + ')'}, {"devices", counts->at(rest)}};
    (*counts)["versions"].push_back(row);
  }
  return print_list_in(counts, "versions", {{"VERSION", "version"}, {"DEVICES", "devices"}}, json);
}

CampaignStart firmware_start(const FirmwareOptions& options, const Json& name, bool json) {
  Json command;
  command["id"] = options.id.empty() ? broker::encode_hex(broker::random_bytes(8)) : options.id;
  if (options.expires_s != 0) command["expires_s"] = options.expires_s;
  if (!options.guard.empty()) command["guard"] = {{"condition", options.guard}};
  if (options.guard_age_s != 0) command["guard"]["max_age_s"] = options.guard_age_s;
  if (options.guard_for_s) command["guard"]["for_s"] = *options.guard_for_s;
  CampaignStart start{{}, std::move(command), options.waits, json};
  start.fields["firmware"] = {{"name", name}, {"version", options.version}};
  return start;
}

Outcome roll_out(ControlClient& broker, bool json, const FirmwareOptions& options) {
  CampaignOptions campaign = options.campaign;
  campaign.is_list = !options.list.empty();
  if (!campaign.is_campaign() && options.pattern.empty())
    return Error{Errc::invalid, "select the devices with --tag, --where, --match or --list"};
  CampaignStart start = firmware_start(options, options.name, json);
  start.target = campaign.is_list ? options.list : options.pattern.empty() ? "*" : options.pattern;
  return start_campaign(broker, campaign, start);
}

// The dry run comes first, so that a mistyped version cancels nothing.
Outcome roll_back(ControlClient& broker, bool json, const FirmwareOptions& options) {
  const std::string path = "/v1/campaigns/" + percent_encode(options.earlier);
  const auto earlier = broker.get(path);
  if (!earlier) return with_remedy(earlier.error(), "`naru campaign list` lists them");
  const Json name = find_member(*earlier, "firmware.name");
  if (name.is_null()) return Error{Errc::invalid, in_quotes(options.earlier) + " has no firmware"};
  if (find_member(*earlier, "firmware.version") == Json(options.version))
    return Error{Errc::invalid, "that rollout sends this version itself; name an earlier one"};
  CampaignStart start = firmware_start(options, name, json);
  start.fields["reached_by"] = options.earlier;
  const std::string state = member_cell(*earlier, "state");
  if (!options.campaign.is_dry_run && state != "completed" && state != "aborted") {
    const auto checked = check_campaign(broker, options.campaign, start);
    if (!checked) return checked.error();
    const auto cancelled =
        broker.call({.method = "DELETE", .path = path, .limit = cluster_change_time});
    if (!cancelled) return cancelled.error();
    print_error("the rollout " + in_quotes(options.earlier) + " is cancelled");
  }
  return start_campaign(broker, options.campaign, start);
}

void add_update_options(CLI::App& command, FirmwareOptions& options) {
  add_nonempty(command, "--id", "KEY", options.id,
               "Name the rollout; a repeat starts no second one");
  CLI::Option* const guard =
      add_nonempty(command, "--guard", "CONDITION", options.guard,
                   "Wait until the device's reports satisfy this, to download and to install");
  const auto add_duration = [&](const char* name, std::uint64_t& seconds, const char* help) {
    return command.add_option(name, seconds, help)
        ->type_name("DURATION")
        ->transform(seconds_between(1, most_seconds));
  };
  add_duration("--guard-age", options.guard_age_s,
               "The guard's values must be younger than this (default: 60s)")
      ->needs(guard);
  command
      .add_option("--guard-for", options.guard_for_s,
                  "The guard must have held for this long; 0 for no time (default: 5m)")
      ->type_name("DURATION")
      ->transform(seconds_between(0, most_seconds))
      ->needs(guard);
  add_duration("--expires", options.expires_s,
               "Give a device this long to begin its installation (default: 7d)");
  command.add_flag("--wait", options.waits,
                   "Show its progress until it ends or pauses; exit 0 if every device succeeded");
  add_pace_options(command, options.campaign);
}

}  // namespace

void add_firmware_command(CLI::App& app, Invocation& invocation) {
  CLI::App& group = add_command_group(app, "firmware", "Store firmware, and roll it out in stages",
                                      "firmware list");
  const auto options = std::make_shared<FirmwareOptions>();
  const auto add = [&](const char* name, const char* help, const char* example,
                       auto run) -> CLI::App& {
    return add_api_command(group, invocation, {name, help, example, with_options(run, options)});
  };
  const auto name_file = [&](CLI::App& command, const char* name, const char* version) {
    add_required(command, name, options->name, "What the file updates, such as gateway");
    add_required(command, version, options->version, "Its version, which never changes");
  };
  CLI::App& adding = add("add", "Store a file",
                         "firmware add gw.swu --name gateway --version 1.4.2", add_firmware);
  add_required(adding, "file", options->file, "The file, of at most 4 GiB");
  name_file(adding, "--name", "--version");
  add_api_command(group, invocation,
                  {"list", "List the files, newest first", "firmware list", list_firmware});
  CLI::App& deleting =
      add("delete", "Delete a file", "firmware delete gateway 1.3.0", delete_firmware);
  name_file(deleting, "name", "version");
  options->deletion.add_flag(deleting);
  add_nonempty(add("versions", "Count the devices by their reported version", "firmware versions",
                   list_versions),
               "--field", "PATH", options->field,
               "The reported value that has the version (default: firmware)");
  CLI::App& rollout = add(
      "rollout", "Send a version to devices, in stages",
      "firmware rollout gateway 1.4.2 --tag model=ev6 --stages 1%,10%,100% --soak 1h", roll_out);
  name_file(rollout, "name", "version");
  CLI::Option* const list =
      add_nonempty(rollout, "--list", "FILE", options->list, "Select the ids in this file");
  add_nonempty(rollout, "--match", "PATTERN", options->pattern,
               "Select the devices whose id matches; * is any text")
      ->excludes(list);
  add_selection_options(rollout, options->campaign, list);
  add_update_options(rollout, *options);
  CLI::App& rollback =
      add("rollback", "Cancel a rollout, and send another version to the devices that it reached",
          "firmware rollback gw-142 1.4.1", roll_back);
  add_required(rollback, "rollout", options->earlier, "The rollout's id");
  add_required(rollback, "version", options->version, "The version to send");
  add_update_options(rollback, *options);
}

}  // namespace naru::tools
