// tools/naru/manage/bans_command.cpp: `naru bans`, which keeps clients from connecting.
#include <memory>

#include <CLI/CLI.hpp>

#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/confirmation.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/cli/seconds_option.hpp"
#include "tools/naru/manage/record_loss.hpp"

namespace naru::tools {
namespace {

// A typed ban that would end more connections asks first.
constexpr std::uint64_t unasked_connections_max = 10;

struct BanOptions {
  std::string kind, value, reason;
  std::uint64_t expires_s = 0;
  Confirmation confirmation;
};

std::string ban_path(const BanOptions& options) {
  return "/v1/bans/" + options.kind + "/" + percent_encode(options.value);
}

std::string banned_name(const Json& ban) {
  return member_cell(ban, "kind") + " " + printable(member_cell(ban, "value"));
}

std::uint64_t ended_connections(const Json& ban) {
  return ban.value("connections", std::uint64_t{0});
}

std::string ended_connections_text(const Json& ban) {
  return (ban.contains("uncounted") ? "at least " : "") +
         count_text(ended_connections(ban), "connection");
}

Result<void> confirm_ban(ControlClient& broker, const BanOptions& options, const Json& body) {
  if (!options.confirmation.is_needed()) return {};
  const auto ban = broker.call({.method = "PUT",
                                .path = ban_path(options) + "?dry_run=true",
                                .body = json_text(body),
                                .limit = cluster_change_time});
  if (!ban) return ban.error();
  if (ended_connections(*ban) <= unasked_connections_max) return {};
  return options.confirmation.require(
      broker, "the ban of " + banned_name(*ban) + " would end " + ended_connections_text(*ban));
}

Outcome add_ban(ControlClient& broker, bool json, const BanOptions& options) {
  Json body = Json::object();
  if (!options.reason.empty()) body["reason_text"] = options.reason;
  if (options.expires_s != 0) body["expires_s"] = options.expires_s;
  if (const auto meant = confirm_ban(broker, options, body); !meant) return meant.error();
  const auto ban = broker.call({.method = "PUT",
                                .path = ban_path(options),
                                .body = json_text(body),
                                .limit = cluster_change_time});
  if (!ban) return ban.error();
  const std::string end =
      options.expires_s == 0 ? "the ban is removed" : time_cell(*ban, "expires_at");
  print_answer(*ban, json,
               banned_name(*ban) + " is banned until " + end + "; this ends " +
                   ended_connections_text(*ban) + "\n");
  if (ban->contains("uncounted")) {
    print_error("the connections of nodes " + broker.members().list(ban->at("uncounted")) +
                " could not be counted");
  } else if (ended_connections(*ban) == 0) {
    print_error(
        "the ban matches no connected client; if it should, compare its kind and value "
        "with `naru clients list --connected`");
  }
  if (options.kind != "address" && options.value.find('*') != std::string::npos)
    print_error("* is not a wildcard in a ban; only this exact name is banned");
  warn_of_unreached_nodes(broker, *ban);
  return ExitCode::done;
}

Outcome list_bans(ControlClient& broker, bool json) {
  return print_pages(broker, {.path = "/v1/bans?", .name = "bans", .page_max = 200},
                     {{"KIND", "kind"},
                      {"VALUE", "value"},
                      {"CREATED", "created_at"},
                      {"EXPIRES", "expires_at"},
                      {"REASON", "reason_text"}},
                     json);
}

Outcome remove_ban(ControlClient& broker, bool json, const BanOptions& options) {
  const auto answer =
      broker.call({.method = "DELETE", .path = ban_path(options), .limit = cluster_change_time});
  if (!answer) return with_remedy(answer.error(), "`naru bans list` lists the bans");
  print_answer(*answer, json, "the ban of " + banned_name(*answer) + " is removed\n");
  warn_of_unreached_nodes(broker, *answer);
  return ExitCode::done;
}

void add_ban_target(CLI::App& command, BanOptions& options) {
  add_required(command, "kind", options.kind, "What to match")
      ->type_name("KIND")
      ->check(CLI::IsMember({"client", "user", "address"}));
  add_required(command, "value", options.value,
               "A client id, a user name, or an IP address or range such as 192.0.2.0/24")
      ->type_name("VALUE");
}

}  // namespace

void add_bans_command(CLI::App& app, Invocation& invocation) {
  CLI::App& bans = add_command_group(app, "bans", "Ban client ids, users or addresses on all nodes",
                                     "bans add client car-0001 --expires 1h");
  const auto options = std::make_shared<BanOptions>();
  CLI::App& add = add_api_command(
      bans, invocation,
      {"add", "Disconnect the matching clients and refuse new ones; keep their sessions",
       "bans add address 192.0.2.0/24 --expires 7d --reason 'guesses passwords'",
       with_options(add_ban, options)});
  add_ban_target(add, *options);
  add.add_option("--expires", options->expires_s, "Lifetime, such as 1h (default: unlimited)")
      ->type_name("DURATION")
      ->transform(seconds_between(1, std::uint64_t{3650} * 86'400));
  add_nonempty(add, "--reason", "TEXT", options->reason,
               "Show this in the list and the log; the client does not see it");
  options->confirmation.add_flag(add);
  add_api_command(bans, invocation,
                  {"list", "List the bans that are in force", "bans list --json", list_bans});
  CLI::App& remove = add_api_command(
      bans, invocation,
      {"remove", "End a ban", "bans remove client car-0001", with_options(remove_ban, options)});
  add_ban_target(remove, *options);
}

}  // namespace naru::tools
