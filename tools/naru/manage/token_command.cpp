// tools/naru/manage/token_command.cpp: `naru token`, which manages the tokens of the HTTP API.
#include <memory>

#include <CLI/CLI.hpp>

#include "broker/text/take_until.hpp"
#include "storage/base/options.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/cli/seconds_option.hpp"

namespace naru::tools {
namespace {

struct TokenOptions {
  std::string name, role, devices, commands, groups;
  std::uint64_t expires_s = 0;
  bool aws = false;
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
  const auto token = broker.call({.method = "POST",
                                  .path = "/v1/tokens",
                                  .body = json_text(body),
                                  .limit = cluster_change_time});
  if (!token) return token.error();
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
  warn_of_unreached_nodes(*token);
  return ExitCode::done;
}

Outcome list_tokens(ControlClient& broker, bool json) {
  const auto tokens =
      collect_pages(broker, {.path = "/v1/tokens?", .name = "tokens", .page_max = 200});
  if (!tokens) return tokens.error();
  print_list(*tokens,
             {{"NAME", "name"},
              {"ROLE", "role"},
              {"DEVICES", "devices"},
              {"CREATED", "created_at"},
              {"EXPIRES", "expires_at"},
              {"COMMANDS", "commands"}},
             json);
  return ExitCode::done;
}

Outcome revoke_token(ControlClient& broker, bool json, const TokenOptions& options) {
  const auto answer = broker.call({.method = "DELETE",
                                   .path = "/v1/tokens/" + percent_encode(options.name),
                                   .limit = cluster_change_time});
  if (!answer) return with_remedy(answer.error(), "`naru token list` lists them");
  json ? print_json(*answer) : print("token " + options.name + " is revoked\n");
  warn_of_unreached_nodes(*answer);
  return ExitCode::done;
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
  create
      .add_option("--devices", options->devices,
                  "Permit only calls about one device whose id matches; * is any text")
      ->type_name("PATTERN")
      ->check(refuse_empty);
  create
      .add_option("--commands", options->commands,
                  "Permit only reading and these commands, such as lock,unlock")
      ->type_name("NAMES")
      ->check(refuse_empty);
  create
      .add_option("--groups", options->groups, "Permit these groups for the commands of --commands")
      ->type_name("NAMES")
      ->check(refuse_empty);
  create.add_option("--expires", options->expires_s, "Lifetime, such as 90d (default: unlimited)")
      ->type_name("DURATION")
      ->transform(seconds_between(1, most_seconds));
  create.add_flag("--aws", options->aws,
                  "Print an access key for the iot-data API of the AWS SDKs");
  add_api_command(token, invocation,
                  {"list", "List tokens, without their secrets", "token list --json", list_tokens});
  add_api_command(token, invocation,
                  {"revoke", "Revoke a token on all nodes", "token revoke depot",
                   with_options(revoke_token, options)})
      .add_option("name", options->name, "Name of the token")
      ->required()
      ->check(refuse_empty);
}

}  // namespace naru::tools
