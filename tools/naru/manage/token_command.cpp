// tools/naru/manage/token_command.cpp: `naru token`, which manages the tokens of the HTTP API.
#include <memory>

#include <CLI/CLI.hpp>

#include "broker/text/take_until.hpp"
#include "storage/base/options.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/cli/seconds_option.hpp"
#include "tools/naru/cli/time_argument.hpp"
#include "tools/naru/manage/sender_commands.hpp"

namespace naru::tools {
namespace {

struct TokenOptions {
  std::string name, role, devices, commands, groups, from, to;
  std::uint64_t expires_s = 0;
  bool aws = false, keeps_commands = false;
};

Json split_token_names(std::string_view text) {
  Json names = Json::array();
  while (!text.empty()) names.push_back(trim(broker::take_until(text, ',')));
  return names;
}

Outcome create_token(ControlClient& broker, bool json, const TokenOptions& options) {
  Json body{{"name", options.name}, {"role", options.role}};
  if (!options.devices.empty()) body["devices"] = options.devices;
  if (!options.commands.empty()) body["commands"] = split_token_names(options.commands);
  if (!options.groups.empty()) body["groups"] = split_token_names(options.groups);
  if (options.expires_s != 0) body["expires_s"] = options.expires_s;
  if (options.aws) body["aws"] = true;
  for (const auto& [field, text] : {std::pair{"from", options.from}, {"to", options.to}}) {
    if (text.empty()) continue;
    const auto time = time_parameter(text, SystemClock{}.wall());
    if (!time) return time.error();
    body[field] = *time;
  }
  const auto token = broker.call({.method = "POST",
                                  .path = "/v1/tokens",
                                  .body = json_text(body),
                                  .limit = cluster_change_time});
  if (!token) return token.error();
  if (options.devices.find_first_of(", ") != std::string::npos)
    print_error("--devices is one pattern, and its commas and spaces are a part of the ids");
  if (json_text(split_token_names(options.commands)).find(' ') != std::string::npos)
    print_error("--commands separates names by commas, and its spaces are a part of the names");
  if (json) {
    print_json(*token);
  } else if (options.aws) {
    print("AWS_ACCESS_KEY_ID=" + member_cell(*token, "aws_access_key_id") +
          "\nAWS_SECRET_ACCESS_KEY=" + member_cell(*token, "aws_secret_access_key") + "\n");
  } else {
    print(member_cell(*token, "token") + "\n");
  }
  if (output_shape(json) == Shape::aligned)
    print_error("store this token now; it cannot be shown again");
  warn_of_unreached_nodes(broker, *token);
  return ExitCode::done;
}

Outcome list_tokens(ControlClient& broker, bool json) {
  return print_pages(broker, {.path = "/v1/tokens?", .name = "tokens", .page_max = 200},
                     {{"NAME", "name"},
                      {"ROLE", "role"},
                      {"DEVICES", "devices"},
                      {"CREATED", "created_at"},
                      {"EXPIRES", "expires_at"},
                      {"COMMANDS", "commands"},
                      {"FROM", "from", time_cell},
                      {"TO", "to", time_cell}},
                     json);
}

void print_cancellation(const Json& cancelled) {
  print(cancelled_text(cancelled));
  const std::string paused = member_cell(cancelled, "paused_rollouts");
  if (paused == "0") return;
  print("paused rollouts: " + paused + "; see `naru campaign list`, and resume or cancel them\n");
}

void warn_of_open_work(const Json& revoked, const std::string& name) {
  const std::string left =
      find_member(revoked, "open_commands").is_null()
          ? "the token's open commands could not be counted, and any stay in force"
          : "still in force from this token: open commands: " +
                member_cell(revoked, "open_commands") +
                ", campaigns: " + member_cell(revoked, "open_campaigns");
  print_error(left + "; cancel them with `naru cmd cancel --sender token:" + name + " --token-id " +
              member_cell(revoked, "id") + "`");
}

Outcome revoke_token(ControlClient& broker, bool json, const TokenOptions& options) {
  const auto answer = broker.call({.method = "DELETE",
                                   .path = "/v1/tokens/" + percent_encode(options.name) +
                                           (options.keeps_commands ? "?keep_commands=true" : ""),
                                   .limit = cluster_change_time});
  if (!answer) return with_remedy(answer.error(), "`naru token list` lists them");
  if (json) {
    print_json(*answer);
  } else {
    print("token " + options.name + " is revoked\n");
    if (answer->contains("cancelled")) print_cancellation(answer->at("cancelled"));
  }
  warn_of_unreached_nodes(broker, *answer);
  if (!answer->contains("open_commands")) return ExitCode::done;
  warn_of_open_work(*answer, options.name);
  return options.keeps_commands ? ExitCode::done : ExitCode::not_done;
}

}  // namespace

void add_token_command(CLI::App& app, Invocation& invocation) {
  CLI::App& token =
      add_command_group(app, "token", "Create, list or revoke tokens for the HTTP API",
                        "token create backend --role commander");
  const auto options = std::make_shared<TokenOptions>();
  CLI::App& create =
      add_api_command(token, invocation,
                      {"create", "Create a token and print it once",
                       "token create depot --role commander --devices 'van-*' --expires 90d",
                       with_options(create_token, options)});
  create.add_option("name", options->name, "Name of the token in lists and in the audit stream")
      ->required();
  create.add_option("--role", options->role, "viewer, commander, operator or admin")
      ->type_name("ROLE")
      ->required();
  add_nonempty(create, "--devices", "PATTERN", options->devices,
               "Permit only calls about one device whose id matches; * is any text");
  add_nonempty(create, "--commands", "NAMES", options->commands,
               "Permit only reading and these commands, such as lock,unlock");
  add_nonempty(create, "--groups", "NAMES", options->groups,
               "Permit these groups for the commands of --commands");
  CLI::Option* const from = add_nonempty(create, "--from", "TIME", options->from,
                                         "Permit only a device's data from this time on");
  add_nonempty(create, "--to", "TIME", options->to, "Permit only a device's data up to this time")
      ->needs(from);
  create.add_option("--expires", options->expires_s, "Lifetime, such as 90d (default: unlimited)")
      ->type_name("DURATION")
      ->transform(seconds_between(1, most_seconds));
  create.add_flag("--aws", options->aws,
                  "Print an access key for the iot-data API of the AWS SDKs");
  add_api_command(token, invocation,
                  {"list", "List tokens, without their secrets", "token list --json", list_tokens});
  CLI::App& revoke = add_api_command(token, invocation,
                                     {"revoke", "Revoke a token, and cancel its open commands",
                                      "token revoke depot", with_options(revoke_token, options)});
  add_required(revoke, "name", options->name, "Name of the token");
  CLI::Option* const keep =
      revoke.add_flag("--keep-commands", options->keeps_commands,
                      "Keep its commands, campaigns and rollouts, as for a rotation");
  revoke.add_flag("--cancel-commands")
      ->description("Cancel its commands and campaigns, and pause its rollouts (default)")
      ->excludes(keep);
}

}  // namespace naru::tools
