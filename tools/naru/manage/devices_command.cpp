// tools/naru/manage/devices_command.cpp: `naru devices`, for presence and device state.
#include <memory>

#include <CLI/CLI.hpp>

#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/confirmation.hpp"
#include "tools/naru/cli/known_names.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/manage/erase_command.hpp"
#include "tools/naru/manage/tags_command.hpp"

namespace naru::tools {
namespace {

struct DevicesOptions {
  std::string device, prefix, sort, desired, reported, where, signals, find;
  std::vector<std::string> tags;
  std::uint64_t limit = no_limit;
  std::optional<std::uint64_t> version;
  bool connected = false, offline = false, deletes = false, shows_tags = false;
  Confirmation confirmation;
};

constexpr const char* devices_remedy = "`naru devices list` lists them";

void warn_of_empty_columns(const Json& devices) {
  if (devices.empty()) return;
  const Json signals = find_member(devices.front(), "signals");
  for (const auto& signal : signals.items()) {
    const auto lacks_it = [&](const Json& each) {
      return each.value("signals", Json::object()).value(signal.key(), Json{}).is_null();
    };
    if (std::ranges::all_of(devices, lacks_it))
      print_error("--signals: no listed device has " + in_quotes(signal.key()));
  }
}

Outcome list_devices(ControlClient& broker, bool json, const DevicesOptions& options) {
  std::string path =
      "/v1/devices?prefix=" + percent_encode(options.prefix) + "&sort=" + options.sort + "&";
  if (options.connected || options.offline)
    path += options.connected ? "connected=true&" : "connected=false&";
  for (const std::string& tag : options.tags)
    path.append("tag=").append(percent_encode(tag)).append("&");
  if (!options.where.empty()) path += "where=" + percent_encode(options.where) + "&";
  if (!options.find.empty()) path += "find=" + percent_encode(options.find) + "&";
  if (!options.signals.empty()) path += "signals=" + percent_encode(options.signals) + "&";
  const auto devices =
      collect_pages(broker, {.path = path, .name = "devices", .limit = options.limit});
  if (!devices) return devices.error();
  const bool selects = !options.tags.empty() || !options.where.empty();
  if (selects && !devices->empty() && !devices->front().contains("tags"))
    return Error{Errc::refused, "this broker ignores --tag and --where; upgrade it"};
  warn_of_unknown_names(broker, "where", options.where);
  for (const std::string& tag : options.tags) {
    const std::string key = tag.substr(0, tag.find('='));
    if (devices->empty()) warn_of_unknown_names(broker, "--tag", "tag('" + key + "') is null");
  }
  warn_of_empty_columns(*devices);
  std::vector<Column> columns{{"DEVICE", "id"},           {"CONNECTED", "connected"},
                              {"LAST SEEN", "last_seen"}, {"REASON", "disconnect_reason"},
                              {"ADDRESS", "address"},     {"IDENTITY", "identity"},
                              {"QUEUED", "queued"}};
  if (options.sort == "bytes_today") {
    columns.push_back({"BYTES", "traffic.today.bytes"});
    columns.push_back({"CONNECTS", "traffic.today.connects"});
  } else if (options.sort == "bytes_month") {
    columns.push_back({"BYTES", "traffic.month.bytes"});
    columns.push_back({"CONNECTS", "traffic.month.connects"});
  }
  if (options.shows_tags) columns.push_back({"TAGS", "tags"});
  if (!options.signals.empty()) columns.push_back({"SIGNALS", "signals"});
  print_list(*devices, columns, json);
  return ExitCode::done;
}

Error fail_for_device(ControlClient& broker, const DevicesOptions& options, const Error& error) {
  if (error.code == Errc::not_found) suggest_device(broker, options.device);
  return with_remedy(error, devices_remedy);
}

Outcome show_device(ControlClient& broker, bool json, const DevicesOptions& options) {
  const auto device = broker.get("/v1/devices/" + percent_encode(options.device));
  if (!device && device.error().code != Errc::not_found) return device.error();
  if (const std::string refusal = describe_refusal(broker, options.device); !refusal.empty())
    print_error(refusal);
  if (!device) return fail_for_device(broker, options, device.error());
  print_object(*device, json);
  return ExitCode::done;
}

Outcome run_state(ControlClient& broker, bool json, const DevicesOptions& options) {
  ControlClient::Request request{
      .method = options.deletes ? "DELETE" : "GET",
      .path = "/v1/devices/" + percent_encode(options.device) + "/state"};
  Json update;
  std::string deleted = options.deletes ? "reported and desired" : "";
  for (const auto& [name, text] :
       {std::pair{"desired", options.desired}, {"reported", options.reported}}) {
    if (text.empty()) continue;
    auto section = read_json(text);
    if (!section)
      return Error{Errc::invalid,
                   std::string{"--"} + name + R"( must be JSON, such as '{"locked":true}')"};
    if (section->is_null()) deleted.append(deleted.empty() ? "" : " and ").append(name);
    update[name] = std::move(*section);
  }
  if (options.version) update["version"] = *options.version;
  if (!update.is_null()) {
    warn_if_unknown_device(broker, options.device);
    request.method = "PATCH";
    request.body = json_text(update);
  }
  const std::string whole = "the " + deleted + " state of " + in_quotes(options.device);
  if (!deleted.empty()) {
    if (const auto meant = options.confirmation.require(broker, whole + " would be deleted");
        !meant)
      return meant.error();
  }
  auto state = broker.call(request);
  if (!state) return fail_for_device(broker, options, state.error());
  if (!deleted.empty()) print_error(whole + " was deleted");
  if (!json) state->erase("metadata");
  print_object(*state, json);
  return ExitCode::done;
}

}  // namespace

void add_devices_command(CLI::App& app, Invocation& invocation) {
  CLI::App& devices =
      add_command_group(app, "devices", "List devices, and read or change their state and tags",
                        "devices list --offline");
  const auto options = std::make_shared<DevicesOptions>();
  const auto add_device = [&](CLI::App& command) {
    add_required(command, "device", options->device, "The device's client id");
  };

  CLI::App& list = add_api_command(
      devices, invocation,
      {"list", "List devices, online or not", "devices list --offline --sort last_seen",
       with_options(list_devices, options)});
  CLI::Option* const connected =
      list.add_flag("--connected", options->connected, "List only connected devices");
  list.add_flag("--offline", options->offline, "List only offline devices")->excludes(connected);
  list.add_option("--prefix", options->prefix, "List only ids that begin with this");
  add_nonempty(list, "--find", "TEXT", options->find,
               "List only devices with this in their id or in a tag, such as a plate");
  list.add_option("--tag", options->tags, "List only devices with this tag; can be repeated")
      ->type_name("KEY=VALUE")
      ->allow_extra_args(false)
      ->check(refuse_empty);
  add_nonempty(list, "--where", "CONDITION", options->where,
               "List only devices whose reported state satisfies this");
  add_nonempty(list, "--signals", "NAMES", options->signals,
               "Show these reported values, such as speed,battery");
  list.add_flag("--show-tags", options->shows_tags, "Show the tags of each device");
  list.add_option("--sort", options->sort, "Sort by id, or by another value with the highest first")
      ->check(CLI::IsMember({"id", "last_seen", "queued", "bytes_today", "bytes_month"}));
  list.add_option("--limit", options->limit, "List at most this many devices (default: all)")
      ->check(CLI::Range(1, 10'000'000));

  add_device(add_api_command(devices, invocation,
                             {"show", "Show the presence of a device", "devices show car-0001",
                              with_options(show_device, options)}));

  CLI::App& state = add_api_command(
      devices, invocation,
      {"state", "Show or change the state of a device",
       R"(devices state car-0001 --desired '{"locked":true}')", with_options(run_state, options)});
  add_device(state);
  CLI::Option* const deletes = state.add_flag("--delete", options->deletes, "Delete the state");
  add_nonempty(state, "--desired", "JSON", options->desired, "Merge this into the desired state")
      ->excludes(deletes);
  add_nonempty(state, "--reported", "JSON", options->reported, "Merge this into the reported state")
      ->excludes(deletes);
  state
      .add_option("--if-version", options->version, "Change the state only if it has this version")
      ->check(refuse_empty)
      ->excludes(deletes);
  options->confirmation.add_flag(state);
  add_tags_commands(devices, invocation);
  add_erase_command(devices, invocation);
}

}  // namespace naru::tools
