// tools/naru/cluster/setup_commands.cpp
#include "tools/naru/cluster/setup_commands.hpp"

#include <CLI/CLI.hpp>

#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/password_input.hpp"
#include "tools/naru/cluster/create_cluster.hpp"
#include "tools/naru/cluster/join_cluster.hpp"

namespace naru::tools {
namespace {

struct SetupOptions {
  std::string config_file = service_config;
  std::string cluster = "naru";
  std::string token = "-";
  NodeChoices node;
  bool keeps_config = false;
  bool replaces_token = false;
};

Outcome print_join_token(LocalNode& node, TokenAction action, bool json) {
  const auto token = make_join_token(node, action);
  if (!token) return token.error();
  const std::string text = encode_join_token(*token);
  print_answer(Json{{"cluster", token->cluster}, {"token", text}}, json, text + "\n");
  return ExitCode::done;
}

Outcome run_create(const Invocation& invocation, const SetupOptions& options) {
  auto node = LocalNode::open(invocation.api.socket, options.config_file);
  if (!node) return node.error();
  if (auto created = create_cluster(*node, options.cluster, options.node); !created)
    return created.error();
  const auto nodes = await_copies(*node);
  if (!nodes) return nodes.error();
  print_safety(*nodes);
  return print_join_token(*node, TokenAction::show, invocation.json);
}

Outcome run_join(const Invocation& invocation, const SetupOptions& options) {
  std::string text = options.token == "-" ? read_secret("Join token: ") : options.token;
  std::erase(text, '\r');
  const std::optional<broker::JoinToken> token = broker::decode_join_token(trim(text));
  if (!token) {
    return Error{Errc::invalid,
                 "this is not a join token, or it is incomplete; copy the whole line that `naru "
                 "cluster token` prints on a member"};
  }
  auto node = LocalNode::open(invocation.api.socket, options.config_file);
  if (!node) return node.error();
  const ConfigSource source = options.keeps_config ? ConfigSource::own : ConfigSource::member;
  if (auto joined = join_cluster(*node, *token, options.node, source); !joined)
    return joined.error();
  const auto nodes = await_copies(*node);
  if (!nodes) return nodes.error();
  print_safety(*nodes);
  print_answer(Json{{"cluster", token->cluster}, {"members", find_member(*nodes, "nodes").size()}},
               invocation.json, "this node is a member of cluster " + token->cluster + "\n");
  return ExitCode::done;
}

Outcome run_join_token(const Invocation& invocation, const SetupOptions& options) {
  auto node = LocalNode::open(invocation.api.socket, options.config_file);
  if (!node) return node.error();
  return print_join_token(*node, options.replaces_token ? TokenAction::replace : TokenAction::show,
                          invocation.json);
}

void add_node_choices(CLI::App& command, NodeChoices& node, const std::string& default_address) {
  add_nonempty(
      command, "--address", "HOST[:PORT]", node.address,
      "Where the other nodes reach this one (default: " + default_address + ", port 7883)");
  add_nonempty(command, "--name", "NAME", node.name, "This node's name (default: node-ADDRESS)");
  add_nonempty(command, "--zone", "ZONE", node.zone, "This node's rack or availability zone");
}

}  // namespace

void add_cluster_setup_commands(CLI::App& cluster, Invocation& invocation) {
  const auto options = std::make_shared<SetupOptions>();
  const auto add = [&](const char* name, const char* help,
                       Outcome (*run)(const Invocation&, const SetupOptions&)) -> CLI::App& {
    CLI::App& command = *cluster.add_subcommand(name, help);
    invocation.declare_offline(command, {"needs the files of a node; run it on that machine"});
    add_nonempty(command, "--config", "FILE", options->config_file,
                 "The configuration file of the running narud")
        ->capture_default_str();
    command.callback([&invocation, options, run] {
      invocation.run = [&invocation, options, run] { return run(invocation, *options); };
    });
    return command;
  };

  CLI::App& create =
      add("create", "Make this node the first of a replicated cluster, and print the join token",
          run_create);
  add_nonempty(create, "cluster", "NAME", options->cluster, "The cluster's name")
      ->capture_default_str();
  add_node_choices(create, options->node, "the address of the default route");
  create.footer(
      "Writes a key and a cluster section, and restarts the node. The node keeps its data.\n"
      "Example: naru cluster create fleet");

  CLI::App& join = add("join", "Add this node to the cluster of a join token", run_join);
  add_nonempty(join, "token", "TOKEN", options->token,
               "The join token; without it, or with -, it is read from standard input");
  add_node_choices(join, options->node, "the address from which it reaches them");
  join.add_flag("--witness", options->node.is_witness, "Join as a witness, which only votes");
  join.add_flag("--keep-config", options->keeps_config,
                "Keep this node's configuration and files, and copy only the cluster key");
  join.footer(
      "Copies a member's configuration and the files that it names, restarts the node, and waits\n"
      "for its copies of the data. The node must have no data. An interrupted join can be "
      "repeated.\n"
      "Example: naru cluster join < join.token");

  CLI::App& token = add("token", "Print the join token, or replace it", run_join_token);
  token.add_flag("--replace", options->replaces_token, "Make all earlier join tokens invalid");
  token.footer(
      "The token is a secret: its holder can fetch the cluster's keys.\n"
      "Example: naru cluster token --replace");
}

}  // namespace naru::tools
