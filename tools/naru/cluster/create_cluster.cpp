// tools/naru/cluster/create_cluster.cpp
#include "tools/naru/cluster/create_cluster.hpp"

#include <thread>

#include "broker/config/cluster_keys.hpp"
#include "broker/config/join/offer_files.hpp"
#include "broker/text/digest.hpp"
#include "cluster/net/join_client.hpp"
#include "cluster/wire/seal_keys.hpp"
#include "storage/base/features_6.hpp"
#include "tools/naru/cli/api_command.hpp"

namespace naru::tools {
namespace {

constexpr std::size_t token_members_max = 5;  // A joining node learns the others from these.

Result<void> check_may_create(const LocalNode& node, const NodeState& state) {
  const broker::ClusterConfig& section = node.config().cluster;
  if (state.kind == NodeState::Kind::member) {
    if (member_cell(state.status, "cluster.replicated") == "true") return {};
    return Error{Errc::refused,
                 "this node belongs to an unreplicated cluster; add nodes with `naru cluster "
                 "token`, and then run `naru cluster upgrade`"};
  }
  if (!section.seeds.empty() || !section.members.empty() || !section.founds_replicated()) {
    return Error{Errc::refused,
                 place_text(section.places, "cluster") +
                     "this cluster section has cluster_seeds, cluster_members or cluster_replicas "
                     "1; remove the section and restart narud, or use `naru cluster init`"};
  }
  return require_feature(static_cast<FormatVersion>(node.config().max_format_version),
                         feature::join_tokens);
}

Result<broker::SetupPlan> plan_create(const LocalNode& node, const std::string& name,
                                      const NodeChoices& choices) {
  const auto own = broker::read_config_sources(node.config_file());
  if (!own) return own.error();
  const std::string host = choices.address.empty() ? cluster::find_own_host().value_or("") : "";
  const auto section = choose_section(name, choices, host);
  if (!section) return section.error();
  return broker::plan_cluster_section(*own, *section,
                                      {broker::random_bytes(cluster::seal_key_bytes)});
}

// Repeats the request while the record's lane elects a leader.
Result<Json> request_token_id(ControlClient& api, TokenAction action) {
  const ControlClient::Request request{.method = action == TokenAction::replace ? "POST" : "GET",
                                       .path = "/v1/cluster/join-token",
                                       .limit = cluster_change_time};
  const Instant deadline = SystemClock{}.now() + Seconds{10};
  while (true) {
    auto answer = api.call(request);
    if (answer || answer.error().code != Errc::busy || SystemClock{}.now() >= deadline)
      return answer;
    std::this_thread::sleep_for(Millis{200});
  }
}

}  // namespace

Result<void> create_cluster(LocalNode& node, const std::string& name, const NodeChoices& choices) {
  const auto state = probe_before_setup(node);
  if (!state) return state.error();
  if (auto allowed = check_may_create(node, *state); !allowed) return allowed;
  Result<broker::SetupPlan> plan = broker::SetupPlan{};
  if (!node.has_cluster_section()) plan = plan_create(node, name, choices);
  if (!plan) return plan.error();
  return enter_cluster(node, *state, *plan, Entry::create);
}

Result<broker::JoinToken> make_join_token(LocalNode& node, TokenAction action) {
  const broker::ClusterConfig section = broker::load_config(node.config_file()).config.cluster;
  if (section.name.empty())
    return Error{Errc::refused, "this node is not in a cluster; run `naru cluster create`"};
  const auto keys = broker::read_cluster_keys(section.key_file);
  if (!keys) return keys.error();
  const auto id = request_token_id(node.api(), action);
  if (!id) return id.error();
  const auto nodes = node.api().get("/v1/nodes");
  if (!nodes) return nodes.error();
  broker::JoinToken token{
      section.name,
      {},
      cluster::derive_join_credential(cluster::seal_keys(*keys).front(), member_cell(*id, "id"))};
  for (const Json& member : find_member(*nodes, "nodes")) {
    // A joining machine gets the files of the first member that it reaches.
    const bool is_self = member_cell(member, "state") == "self";
    token.members.insert(is_self ? token.members.begin() : token.members.end(),
                         member_cell(member, "address"));
  }
  if (token.members.size() > token_members_max) token.members.resize(token_members_max);
  return token;
}

}  // namespace naru::tools
