// tools/naru/admin/device_command.cpp: `naru cmd`, commands to devices and what became of them.
#include <algorithm>
#include <array>
#include <memory>

#include <CLI/CLI.hpp>

#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "broker/text/utf8.hpp"
#include "storage/base/clock.hpp"
#include "tools/naru/cli/absence.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/known_names.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/cli/seconds_option.hpp"
#include "tools/naru/cli/time_argument.hpp"
#include "tools/naru/cli/unknown_outcome.hpp"
#include "tools/naru/manage/campaign_command.hpp"
#include "tools/naru/manage/sender_commands.hpp"

namespace naru::tools {
namespace {

constexpr Seconds poll_wait{30};
constexpr Millis expiry_grace{5'000};  // The end "expired" may come a little late.

struct SendOptions {
  std::string device;
  std::string name;
  std::string payload;
  std::string expires = "60s";
  std::string id;
  std::string group;
  std::string if_offline;
  std::string timeout;
  std::string guard;
  std::optional<std::uint64_t> guard_age_s;  // 0 for any age.
  std::uint64_t guard_for_s = 0;
  bool guard_waits = false;
  bool wait = false;
  CampaignOptions campaign;
};

struct CommandOptions {
  std::string device;
  std::string id;
  SenderOptions by;
  bool is_open_only = false;
};

std::string commands_path(const std::string& device) {
  return "/v1/devices/" + percent_encode(device) + "/commands";
}

bool is_end(std::string_view state) {
  constexpr std::array<std::string_view, 6> ends = {"succeeded", "failed",    "rejected",
                                                    "expired",   "cancelled", "superseded"};
  return std::find(ends.begin(), ends.end(), state) != ends.end();
}

std::string text_of(const Json& value, std::string_view path) {
  const Json member = find_member(value, path);
  return member.is_string() ? member.get<std::string>() : std::string{};
}

// Prints the states from number `shown` on; returns how many there are now.
std::size_t print_states(const Json& command, std::size_t shown, bool json) {
  const Json states = find_member(command, "states");
  for (std::size_t i = shown; i < states.size(); ++i) {
    const std::string state = text_of(states[i], "state");
    if (json) {
      Json line = states[i];
      line["id"] = find_member(command, "id");
      if (is_end(state)) line["result"] = find_member(command, "result");
      print_json(line);
      continue;
    }
    const Json result = is_end(state) ? find_member(command, "result") : Json();
    print(time_cell(states[i], "at") + "  " + state +
          (result.is_null() ? "" : "  " + cell(result)) + "\n");
  }
  return states.size();
}

// Follows a command until its end or until the time is up, over restarts of the broker.
Outcome follow_command(ControlClient& broker, Json command, Instant deadline, bool json) {
  const SystemClock clock;
  Absence absence;
  std::size_t shown = 0;
  std::string reason;  // The last that the broker gave for the state `queued`.
  while (true) {
    shown = print_states(command, shown, json);
    const std::string state = text_of(command, "state");
    if (command.contains("queued_reason")) reason = member_cell(command, "queued_reason");
    const bool was_never_sent = state == "expired" && shown == 2;
    if (was_never_sent && !json && !reason.empty()) print_error("it was never sent: " + reason);
    if (is_end(state)) return state == "succeeded" ? ExitCode::done : ExitCode::not_done;
    const Duration left = deadline - clock.now();
    if (left.count() <= 0) {
      return Error{Errc::refused, "the command is still " + state + ", and the wait timed out; " +
                                      "see `naru cmd show " + text_of(command, "device") + " " +
                                      text_of(command, "id") + "`"};
    }
    const auto wait = std::clamp(std::chrono::ceil<Seconds>(left), Seconds{1}, poll_wait);
    const auto next = broker.call({.path = commands_path(text_of(command, "device")) + "/" +
                                           percent_encode(text_of(command, "id")) +
                                           "?wait=" + std::to_string(wait.count()) +
                                           "&version=" + find_member(command, "version").dump(),
                                   .wait = wait});
    if (!next && absence.outlast(next.error(), deadline)) continue;
    if (!next) return next.error();
    absence.over();
    command = *next;
  }
}

Result<Json> command_body(const SendOptions& options, Millis expires) {
  Json body;
  body["name"] = options.name;
  if (!options.payload.empty()) {
    auto payload = read_json(options.payload);
    if (!payload) {
      return Error{Errc::invalid, "'" + options.payload +
                                      "' is not JSON; a string needs its own quotes: '\"text\"'"};
    }
    body["payload"] = std::move(*payload);
  }
  body["expires_s"] = std::max<std::int64_t>(std::chrono::ceil<Seconds>(expires).count(), 1);
  // The id is chosen here, so that a request whose outcome is unknown can be repeated safely.
  body["id"] = options.id.empty() ? broker::encode_hex(broker::random_bytes(8)) : options.id;
  if (!options.group.empty()) body["group"] = options.group;
  if (!options.if_offline.empty()) body["if_offline"] = options.if_offline;
  if (!options.guard.empty()) body["guard"]["condition"] = options.guard;
  if (options.guard_age_s == 0u) body["guard"]["any_age"] = true;
  if (const auto age_s = options.guard_age_s.value_or(0)) body["guard"]["max_age_s"] = age_s;
  if (options.guard_waits) body["guard"]["wait"] = true;
  if (options.guard_for_s != 0) body["guard"]["for_s"] = options.guard_for_s;
  for (const std::string* text : {&options.name, &options.id, &options.group, &options.guard}) {
    if (!broker::is_utf8(*text)) return Error{Errc::invalid, in_quotes(*text) + " is not UTF-8"};
  }
  return body;
}

Result<Json> post_command(ControlClient& broker, const SendOptions& options, const Json& body) {
  warn_if_unknown_device(broker, options.device);
  if (warn_of_unknown_names(broker, "guard", options.guard)) {
    const auto meant =
        options.campaign.confirmation.require(broker, "the guard may not work as it is meant to");
    if (!meant) return meant.error();
  }
  auto command = broker.call(
      {.method = "POST", .path = commands_path(options.device), .body = json_text(body)});
  if (command) {
    print_warnings(*command);
    return command;
  }
  return with_repeat_advice(command.error(), "command",
                            "naru cmd list " + options.device + " --open", body);
}

// A terminal gets this line only if something delays the command.
void explain_queued(const Json& command) {
  if (text_of(command, "state") == "rejected")
    print_error("the command was rejected: " + text_of(command, "result.reason"));
  if (text_of(command, "state") != "queued") return;
  const std::string reason =
      command.contains("queued_reason") ? member_cell(command, "queued_reason") : "";
  if (output_shape(false) == Shape::aligned && reason.empty()) return;
  print_error("the command is queued, and expires at " + time_cell(command, "expires_at") +
              (reason.empty() ? "" : ". " + reason));
}

Outcome run_send(const Invocation& invocation, const SendOptions& options) {
  const auto expires = parse_duration(options.expires);
  if (!expires) return expires.error();
  if (expires->count() == 0) {
    return Error{Errc::invalid, "--expires must be greater than 0, such as 60s"};
  }
  const auto timeout = options.timeout.empty() ? Result<Millis>{*expires + expiry_grace}
                                               : parse_duration(options.timeout);
  if (!timeout) return timeout.error();
  const auto body = command_body(options, *expires);
  if (!body) return body.error();
  if (!options.campaign.is_campaign() && options.campaign.has_campaign_flags()) {
    return Error{Errc::invalid,
                 "--start, --rate, --abort-percent and --dry-run need --match, --where or --list"};
  }
  if (!options.campaign.is_campaign() && !options.campaign.rollout.fields().empty())
    return Error{Errc::invalid, "--stages and its options need --match, --where, --tag or --list"};
  if (!options.timeout.empty() && !options.wait) print_error("--timeout is ignored without --wait");
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const Instant deadline = SystemClock{}.now() + *timeout;
  if (options.campaign.is_campaign()) {
    return start_campaign(*broker, options.campaign,
                          {options.device, *body, options.wait, invocation.json,
                           options.timeout.empty() ? Instant::never() : deadline});
  }
  const auto command = post_command(*broker, options, *body);
  if (!command) return command.error();
  const bool json = invocation.json;
  if (options.wait) return follow_command(*broker, *command, deadline, json);
  Table line{{"", ""}};
  line.add({member_cell(*command, "id"), text_of(*command, "state")});
  print_answer(*command, json, line.text(output_shape(false)));
  if (!json) explain_queued(*command);
  return ExitCode::done;
}

Outcome run_list(const Invocation& invocation, const CommandOptions& options) {
  if (options.device.empty() && options.by.sender.empty())
    return Error{Errc::invalid, "device is required, or else --sender"};
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  if (options.device.empty())
    return list_by_sender(*broker, options.by, options.is_open_only, invocation.json);
  auto commands = broker->get(commands_path(options.device));
  if (commands && find_member(*commands, "commands").empty())
    suggest_device(*broker, options.device);
  if (commands && options.is_open_only) {
    Json open = Json::array();
    for (const Json& each : find_member(*commands, "commands")) {
      if (!is_end(text_of(each, "state"))) open.push_back(each);
    }
    (*commands)["commands"] = std::move(open);
  }
  return print_list_in(commands, "commands",
                       {{"ID", "id"},
                        {"NAME", "name"},
                        {"STATE", "state"},
                        {"CREATED", "created_at"},
                        {"EXPIRES", "expires_at"},
                        {"RESULT", "result", member_cell},
                        {"REASON", "reason_code"}},
                       invocation.json);
}

bool was_sent(const Json& command) {
  const Json states = find_member(command, "states");
  return std::ranges::any_of(states, [](const Json& each) {
    const std::string state = text_of(each, "state");
    return state != "queued" && !is_end(state);
  });
}

// Shows or, with DELETE, cancels a command.
Outcome run_one(ControlClient& broker, bool json, const CommandOptions& options,
                const char* method) {
  const auto command = broker.call(
      {.method = method, .path = commands_path(options.device) + "/" + percent_encode(options.id)});
  if (!command) {
    const std::string remedy = "`naru cmd list " + printable(options.device) + "` lists them";
    return with_remedy(command.error(), remedy.c_str());
  }
  Table table{{"", ""}};
  for (const char* path : {"id", "device", "name", "payload", "group", "state"}) {
    table.add({path, member_cell(*command, path)});
  }
  if (command->contains("guard")) table.add({"guard", member_cell(*command, "guard")});
  if (command->contains("reason_code"))
    table.add({"reason code", member_cell(*command, "reason_code")});
  if (command->contains("queued_reason"))
    table.add({"reason", member_cell(*command, "queued_reason")});
  if (command->contains("chosen_id")) table.add({"chosen id", member_cell(*command, "chosen_id")});
  if (command->contains("sender")) table.add({"sender", member_cell(*command, "sender")});
  table.add({"expires", time_cell(*command, "expires_at")});
  for (const Json& state : find_member(*command, "states")) {
    table.add({time_cell(state, "at"), text_of(state, "state")});
  }
  table.add({"result", member_cell(*command, "result")});
  print_answer(*command, json, table.text(output_shape(json)));
  if (std::string_view{method} == "DELETE" && was_sent(*command))
    print_error("the command was already sent, so the device may still carry it out");
  return ExitCode::done;
}

Outcome run_cancel(const Invocation& invocation, const CommandOptions& options) {
  if (options.id.empty() && options.by.sender.empty()) {
    return Error{Errc::invalid, options.device.empty() ? "device is required, or else --sender"
                                                       : "id is required"};
  }
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  if (!options.id.empty()) return run_one(*broker, invocation.json, options, "DELETE");
  warn_if_unknown_sender(*broker, options.by);
  const auto answer = cancel_by_sender(*broker, options.by);
  if (!answer) return answer.error();
  print_answer(*answer, invocation.json, cancelled_text(*answer));
  if (find_member(*answer, "commands") != Json(0))
    print_error("a device may still carry out a command that was already sent");
  return find_member(*answer, "left") == Json(0) ? ExitCode::done : ExitCode::not_done;
}

// Replaces the argument with its number of seconds, and `any` with 0. Returns the error, if any.
std::string to_guard_age(std::string& text) {
  if (text != "any") return to_seconds(text, 1, most_seconds);
  text = "0";
  return {};
}

void add_send(CLI::App& parent, Invocation& invocation) {
  CLI::App* send = parent.add_subcommand("send", "Send a command to a device, or to many");
  const auto options = std::make_shared<SendOptions>();
  send->footer("Example: naru cmd send car-0001 unlock '{\"door\":\"driver\"}' --wait");
  add_required(*send, "device", options->device, "The device's client id");
  add_required(*send, "name", options->name, "Command name, such as unlock");
  send->add_option("payload", options->payload, "Command arguments, as JSON")->type_name("JSON");
  send->add_option("--expires", options->expires,
                   "Expire the command if the device has not responded within this time")
      ->capture_default_str();
  add_nonempty(*send, "--id", "KEY", options->id,
               "Use this idempotency key: sending it twice creates one command");
  add_nonempty(*send, "--group", "NAME", options->group,
               "Supersede the device's pending commands in this group");
  send->add_option("--if-offline", options->if_offline,
                   "If the device is offline: notify with one event, wait without it, or fail at "
                   "once (default: notify, and wait in a campaign)")
      ->check(CLI::IsMember({"notify", "wait", "fail"}));
  send->add_flag("--wait", options->wait,
                 "Print each state change; exit 0 if the command succeeded, 1 if not");
  send->add_option("--timeout", options->timeout,
                   "Wait at most this long (default: slightly longer than --expires)");
  CLI::Option* const guard = add_nonempty(
      *send, "--guard", "CONDITION", options->guard,
      "Reject the command unless the device's reported state satisfies this at delivery");
  send->add_option("--guard-age", options->guard_age_s,
                   "Also reject it if the values that the guard reads are older than this; `any` "
                   "accepts any age (default: 60s)")
      ->type_name("DURATION")
      ->transform(CLI::Validator{to_guard_age, ""})
      ->needs(guard);
  CLI::Option* const waits =
      send->add_flag("--guard-wait", options->guard_waits,
                     "Keep the command queued until the guard holds, instead of rejecting it")
          ->needs(guard);
  send->add_option("--guard-for", options->guard_for_s,
                   "Wait until the device's reports show that the guard has held for this long")
      ->type_name("DURATION")
      ->transform(seconds_between(1, 86'400))
      ->needs(waits);
  add_campaign_options(*send, options->campaign);
  send->callback([&invocation, options] {
    invocation.run = [&invocation, options] { return run_send(invocation, *options); };
  });
}

void add_list(CLI::App& parent, Invocation& invocation) {
  CLI::App* list =
      parent.add_subcommand("list", "List a device's commands, newest last, or a sender's");
  const auto options = std::make_shared<CommandOptions>();
  list->footer("Example: naru cmd list car-0001");
  CLI::Option* const device =
      list->add_option("device", options->device, "The device's client id")->check(refuse_empty);
  add_sender_options(*list, options->by)->excludes(device);
  list->add_flag("--open", options->is_open_only, "List only the commands that have not ended");
  list->callback([&invocation, options] {
    invocation.run = [&invocation, options] { return run_list(invocation, *options); };
  });
}

void add_show(CLI::App& parent, Invocation& invocation) {
  CLI::App* show = parent.add_subcommand("show", "Show one command with its states");
  const auto options = std::make_shared<CommandOptions>();
  show->footer("Example: naru cmd show car-0001 0123456789abcdef");
  add_required(*show, "device", options->device, "The device's client id");
  add_required(*show, "id", options->id, "The command's id");
  show->callback([&invocation, options] {
    set_api_run(invocation, [options](ControlClient& broker, bool json) {
      return run_one(broker, json, *options, "GET");
    });
  });
}

void add_cancel(CLI::App& parent, Invocation& invocation) {
  CLI::App* cancel = parent.add_subcommand(
      "cancel", "Cancel a pending command, or a sender's pending commands and campaigns");
  const auto options = std::make_shared<CommandOptions>();
  cancel->footer("Example: naru cmd cancel car-0001 0123456789abcdef");
  CLI::Option* const device =
      cancel->add_option("device", options->device, "The device's client id")->check(refuse_empty);
  cancel->add_option("id", options->id, "The command's id")->check(refuse_empty);
  add_sender_options(*cancel, options->by)->excludes(device);
  cancel->callback([&invocation, options] {
    invocation.run = [&invocation, options] { return run_cancel(invocation, *options); };
  });
}

}  // namespace

void add_cmd_command(CLI::App& app, Invocation& invocation) {
  CLI::App& cmd = add_command_group(app, "cmd", "Send commands to devices and track their results",
                                    "cmd send car-0001 unlock --wait");
  add_send(cmd, invocation);
  add_list(cmd, invocation);
  add_show(cmd, invocation);
  add_cancel(cmd, invocation);
}

}  // namespace naru::tools
