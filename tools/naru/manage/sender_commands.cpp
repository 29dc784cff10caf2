// tools/naru/manage/sender_commands.cpp
#include "tools/naru/manage/sender_commands.hpp"

#include <CLI/CLI.hpp>

#include "storage/base/options.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/pages.hpp"

namespace naru::tools {
namespace {

std::string sender_path(const SenderOptions& options) {
  return "/v1/commands?sender=" + percent_encode(options.sender) +
         (options.token_id.empty() ? "" : "&token_id=" + percent_encode(options.token_id));
}

}  // namespace

CLI::Option* add_sender_options(CLI::App& command, SenderOptions& options) {
  CLI::Option* const sender =
      add_nonempty(command, "--sender", "SENDER", options.sender,
                   "Select this sender's commands to all devices, such as token:backend");
  add_nonempty(command, "--token-id", "ID", options.token_id,
               "Select only this token, and no other that has had its name")
      ->needs(sender);
  return sender;
}

void warn_if_unknown_sender(ControlClient& broker, const SenderOptions& options) {
  const auto any =
      collect_pages(broker, {.path = sender_path(options) + "&", .name = "commands", .limit = 1});
  if (!any || !any->empty()) return;
  print_error("--sender: no stored command is from " + in_quotes(options.sender) +
              (options.token_id.empty() ? "" : " with this token id"));
}

Outcome list_by_sender(ControlClient& broker, const SenderOptions& options, bool is_open_only,
                       bool json) {
  const auto commands = collect_pages(
      broker,
      {.path = sender_path(options) + (is_open_only ? "&open=true&" : "&"), .name = "commands"});
  if (!commands) return commands.error();
  if (commands->empty()) warn_if_unknown_sender(broker, options);
  print_list(*commands,
             {{"DEVICE", "device"},
              {"ID", "id"},
              {"NAME", "name"},
              {"STATE", "state"},
              {"CREATED", "created_at"},
              {"EXPIRES", "expires_at"},
              {"TOKEN", "token_id"}},
             json);
  return ExitCode::done;
}

Result<Json> cancel_by_sender(ControlClient& broker, const SenderOptions& options) {
  return broker.call(
      {.method = "DELETE", .path = sender_path(options), .limit = cluster_change_time});
}

std::string cancelled_text(const Json& answer) {
  const std::string left = member_cell(answer, "left");
  return "cancelled commands: " + member_cell(answer, "commands") +
         ", campaigns: " + member_cell(answer, "campaigns") +
         (left == "0" ? "" : "; left in ChirpStack's queue: " + left) + "\n";
}

}  // namespace naru::tools
