// tools/naru/admin/token_command.cpp: `naru token`, which manages the tokens of the HTTP API.
#include <memory>

#include <CLI/CLI.hpp>

#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/cli/seconds_option.hpp"

namespace naru::tools {
namespace {

// The broker waits up to five seconds for each node that hangs.
constexpr Millis token_change_time{30'000};

struct TokenOptions {
  std::string name, role, devices;
  std::uint64_t expires_s = 0;
};

void warn_of_unreached_nodes(const Json& answer) {
  if (!answer.contains("missing")) return;
  print_error("nodes " + json_text(answer.at("missing")) +
              " did not confirm the change; they apply it when they reach the cluster again");
}

Outcome create_token(const Invocation& invocation, const TokenOptions& options) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  Json body{{"name", options.name}, {"role", options.role}};
  if (!options.devices.empty()) body["devices"] = options.devices;
  if (options.expires_s != 0) body["expires_s"] = options.expires_s;
  const auto token = broker->call({.method = "POST",
                                   .path = "/v1/tokens",
                                   .body = json_text(body),
                                   .limit = token_change_time});
  if (!token) return token.error();
  invocation.json ? print_json(*token) : print(member_cell(*token, "token") + "\n");
  if (output_shape(invocation.json) == Shape::aligned) {
    print_error("store this token now; it cannot be shown again");
  }
  warn_of_unreached_nodes(*token);
  return ExitCode::done;
}

Outcome list_tokens(const Invocation& invocation, const TokenOptions& /*options*/) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const auto tokens =
      collect_pages(*broker, {.path = "/v1/tokens?", .name = "tokens", .page_max = 200});
  if (!tokens) return tokens.error();
  print_list(*tokens,
             {{"NAME", "name"},
              {"ROLE", "role"},
              {"DEVICES", "devices"},
              {"CREATED", "created_at"},
              {"EXPIRES", "expires_at"}},
             invocation.json);
  return ExitCode::done;
}

Outcome revoke_token(const Invocation& invocation, const TokenOptions& options) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const auto answer = broker->call({.method = "DELETE",
                                    .path = "/v1/tokens/" + url_encode(options.name),
                                    .limit = token_change_time});
  if (!answer) return with_remedy(answer.error(), "`naru token list` lists them");
  invocation.json ? print_json(*answer) : print("token " + options.name + " is revoked\n");
  warn_of_unreached_nodes(*answer);
  return ExitCode::done;
}

}  // namespace

void add_token_command(CLI::App& app, Invocation& invocation) {
  CLI::App* token = app.add_subcommand("token", "Create, list or revoke tokens for the HTTP API");
  token->require_subcommand(1);
  token->fallthrough();
  token->footer("Example: naru token create backend --role commander");
  const auto options = std::make_shared<TokenOptions>();
  const auto add = [&](const char* name, const char* help, const char* example, auto run) {
    CLI::App* command = token->add_subcommand(name, help);
    command->footer(std::string{"Example: naru token "} + example);
    command->callback([&invocation, options, run] {
      invocation.run = [&invocation, options, run] { return run(invocation, *options); };
    });
    return command;
  };

  CLI::App* create =
      add("create", "Create a token and print it once",
          "create depot --role commander --devices 'van-*' --expires 90d", create_token);
  create->add_option("name", options->name, "Name of the token in lists and in the audit stream")
      ->required();
  create->add_option("--role", options->role, "viewer, commander, operator or admin")
      ->type_name("ROLE")
      ->required();
  create
      ->add_option("--devices", options->devices,
                   "Permit only calls about one device whose id matches; * is any text")
      ->type_name("PATTERN")
      ->check(refuse_empty);
  create->add_option("--expires", options->expires_s, "Lifetime, such as 90d (default: unlimited)")
      ->type_name("DURATION")
      ->transform(seconds_between(1, most_seconds));

  add("list", "List tokens, without their secrets", "list --json", list_tokens);
  add("revoke", "Revoke a token on all nodes", "revoke depot", revoke_token)
      ->add_option("name", options->name, "Name of the token")
      ->required()
      ->check(refuse_empty);
}

}  // namespace naru::tools
