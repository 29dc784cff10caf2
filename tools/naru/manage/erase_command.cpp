// tools/naru/manage/erase_command.cpp
#include "tools/naru/manage/erase_command.hpp"

#include <CLI/CLI.hpp>
#include <memory>

#include "broker/text/date_alone.hpp"
#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/cli/time_argument.hpp"

namespace naru::tools {
namespace {

struct EraseOptions {
  std::string device, from, to;
  bool all = false, any_key = false, yes = false;
};

std::string describe_erasure(const Json& answer) {
  std::string text;
  const Json& counts = answer.at("erased");
  for (const auto& [kind, count] : counts.items()) {
    if (count != 0) text += "  " + kind + ": " + cell(count) + "\n";
  }
  text += "Left:\n";
  for (const Json& left : answer.at("left")) {
    text += "  " + member_cell(left, "kind") + ": ";
    if (!left.at("count").is_null()) {
      std::string names;
      for (const Json& name : left.at("names")) names += (names.empty() ? "" : ", ") + cell(name);
      text += member_cell(left, "count") + " (" + printable(names) + "); ";
    }
    text += member_cell(left, "reason") + "\n";
  }
  return text;
}

Outcome run_erase(ControlClient& broker, bool json, const EraseOptions& options) {
  if (!options.all && options.from.empty())
    return Error{Errc::invalid,
                 "give --from and --to for a time range, or --all for the whole device"};
  std::string path = "/v1/devices/" + percent_encode(options.device) +
                     (options.any_key ? "?any_key=true" : "?any_key=false");
  std::string what = "the session, state, commands and all records of " + options.device;
  if (!options.all) {
    const WallMillis now = SystemClock{}.wall();
    const auto from = parse_time(options.from, now), to = parse_time(options.to, now);
    if (!from) return from.error();
    if (!to) return to.error();
    if (broker::is_date_alone(options.to))
      return Error{Errc::invalid,
                   "--to: a date alone means 00:00 and would spare that day, so add a time of day"};
    if (*from > *to) return Error{Errc::invalid, "--from must not be after --to"};
    path += "&from=" + std::to_string(*from) + "&to=" + std::to_string(*to);
    what = "the records of " + options.device + " from " + format_time(*from) + " to " +
           format_time(*to);
  }
  if (options.any_key) what += " (also those that it has sent for other devices)";
  if (!options.yes) {
    print_error(what + " would be erased permanently; nothing was done without --yes");
    return ExitCode::not_done;
  }
  if (options.all) path += "&all=true";
  const auto erased = broker.call({.method = "DELETE", .path = path, .limit = cluster_change_time});
  if (!erased) return erased.error();
  const bool was_known = erased->value("known", false);
  if (json) {
    print_object(*erased, json);
  } else if (was_known) {
    print("Erased " + what + ".\n" + describe_erasure(*erased));
  }
  if (was_known) return ExitCode::done;
  print_error("device '" + options.device +
              "' was not known; check the id with `naru devices list`");
  return ExitCode::not_done;
}

}  // namespace

void add_erase_command(CLI::App& devices, Invocation& invocation) {
  const auto options = std::make_shared<EraseOptions>();
  CLI::App& erase =
      add_api_command(devices, invocation,
                      {"erase", "Erase a device, or its records of a time range, permanently",
                       "devices erase car-0001 --from 2026-08-01T09:00Z --to 2026-08-01T17:00Z",
                       with_options(run_erase, options)});
  add_required(erase, "device", options->device, "The device's client id");
  CLI::Option* const all = erase.add_flag("--all", options->all, "Erase the whole device");
  const auto add_time = [&](const char* name, std::string& text, const char* help) {
    return erase.add_option(name, text, help)
        ->type_name("TIME")
        ->check(refuse_empty)
        ->excludes(all);
  };
  CLI::Option* const from =
      add_time("--from", options->from, "Erase from this time: ISO 8601, or such as -2h");
  from->needs(add_time("--to", options->to, "Erase up to and including this time")->needs(from));
  erase.add_flag("--any-key", options->any_key,
                 "Also erase what it has sent under other keys, even for other devices");
  erase.add_flag("--yes", options->yes, "Confirm; without it, only print what would be erased");
}

}  // namespace naru::tools
