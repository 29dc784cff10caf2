// tools/naru/cluster/join_cluster.cpp
#include "tools/naru/cluster/join_cluster.hpp"

#include <algorithm>
#include <filesystem>
#include <format>
#include <random>

#include "broker/config/cluster_keys.hpp"
#include "broker/config/join/offer_files.hpp"
#include "cluster/net/join_client.hpp"
#include "cluster/net/who_is_at.hpp"
#include "cluster/wire/seal_keys.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {
namespace {

struct FetchedOffer {
  broker::JoinOffer offer;
  std::string own_host;
};

broker::HostPort parse_member(const std::string& text) {
  return broker::parse_host_port(text, broker::cluster_port).value_or(broker::HostPort{});
}

bool answers_gossip(const cluster::Address& member, const std::vector<Bytes>& keys) {
  Rng rng{std::random_device{}()};
  for (int attempt = 0; attempt < 3; ++attempt) {
    if (cluster::who_is_at(member, cluster::seal_keys(keys), rng, Seconds{1})) return true;
  }
  return false;
}

// Returns Errc::unavailable if the member cannot be reached.
Result<FetchedOffer> fetch_offer_from(const std::string& member, const broker::JoinToken& token) {
  const auto address = resolve_node(parse_member(member));
  if (!address) return address.error();
  auto exchange = cluster::fetch_join_reply(*address, token.credential);
  if (!exchange && exchange.error().code == Errc::refused) {
    return Error{Errc::refused,
                 "the token is wrong: it belongs to another cluster, or the cluster key has "
                 "changed; print the current one with `naru cluster token` on a member"};
  }
  if (!exchange) return Error{Errc::unavailable, "TCP: " + exchange.error().text};
  std::optional<broker::JoinReply> reply = broker::decode_join_reply(exchange->reply);
  if (!reply) return Error{Errc::refused, "its reply is unreadable; install its release here"};
  if (const auto* const refusal = std::get_if<broker::JoinRefusal>(&*reply))
    return Error{Errc::refused, refusal->reason};
  auto& offer = std::get<broker::JoinOffer>(*reply);
  if (!answers_gossip(*address, offer.keys)) return Error{Errc::unavailable, "UDP: no reply"};
  return FetchedOffer{std::move(offer), std::move(exchange->own_host)};
}

Result<FetchedOffer> fetch_offer(const broker::JoinToken& token) {
  std::string failures;
  bool is_refused = false;
  for (const std::string& member : token.members) {
    auto fetched = fetch_offer_from(member, token);
    if (fetched) return fetched;
    is_refused = is_refused || fetched.error().code != Errc::unavailable;
    failures += std::format("\n{}: {}", member, fetched.error().text);
  }
  if (is_refused)
    return Error{Errc::refused, "cluster " + token.cluster + " refuses the join" + failures};
  return Error{Errc::unavailable,
               "no member of cluster " + token.cluster +
                   " is reachable; open the cluster port for TCP and UDP, or print a token with "
                   "the current addresses with `naru cluster token` on a member" +
                   failures};
}

bool has_key_of(const broker::ClusterConfig& section, const broker::JoinToken& token) {
  const auto keys = broker::read_cluster_keys(section.key_file);
  return keys && section.name == token.cluster &&
         std::ranges::any_of(cluster::seal_keys(*keys), [&](const cluster::SealKey& key) {
           return cluster::derive_join_credential(key, token.credential.token_id).secret ==
                  token.credential.secret;
         });
}

Result<void> check_may_join(const LocalNode& node, const NodeState& state,
                            const broker::JoinToken& token) {
  const broker::ClusterConfig& section = node.config().cluster;
  if (node.has_cluster_section() && !has_key_of(section, token)) {
    return Error{Errc::refused,
                 std::format("{}this node belongs to another cluster, which has another key. To "
                             "join the token's cluster, stop narud, delete the lines of this "
                             "cluster section, move the data directory aside, and start narud",
                             place_text(section.places, "cluster"))};
  }
  if (state.kind == NodeState::Kind::alone && member_cell(state.store, "has_data") == "true") {
    return Error{Errc::refused,
                 std::format("this node has data, and only an empty node can join; nothing was "
                             "changed. Run `naru cluster create` here to keep the data, or stop "
                             "narud, move {} aside, and start narud with an empty directory",
                             member_cell(state.store, "directory"))};
  }
  return {};
}

Result<broker::SetupPlan> plan_join(const LocalNode& node, const broker::JoinToken& token,
                                    const NodeChoices& choices, ConfigSource source) {
  const auto own = broker::read_config_sources(node.config_file());
  if (!own) return own.error();
  const auto fetched = fetch_offer(token);
  if (!fetched) return fetched.error();
  auto section = choose_section(token.cluster, choices, fetched->own_host);
  if (!section) return section.error();
  for (const broker::OfferedMember& member : fetched->offer.members) {
    const broker::HostPort address = parse_member(member.address);
    if (address == section->address) {
      // This machine has lost its disk. With the old name, it replaces the old member.
      if (choices.name.empty() && !member.name.empty()) section->node_name = member.name;
      continue;
    }
    if (member.is_reachable && member.name == section->node_name) {
      return Error{Errc::refused,
                   std::format("the member at {} is named {}; choose another --name, or stop that "
                               "member if this node replaces it",
                               member.address, member.name)};
    }
    if (!member.is_reachable && member.name != section->node_name) {
      print_error(std::format(
          "the member at {} is unreachable, so the copies stay incomplete; start it, or remove it "
          "with `naru nodes --forget` if it is lost",
          member.address));
    }
    if (!std::ranges::contains(section->seeds, address)) section->seeds.push_back(address);
  }
  if (source == ConfigSource::own)
    return broker::plan_cluster_section(*own, *section, fetched->offer.keys);
  return broker::plan_copied_config(*own, *section, fetched->offer, [](const std::string& path) {
    std::error_code ignored;
    return std::filesystem::exists(path, ignored);
  });
}

}  // namespace

Result<void> join_cluster(LocalNode& node, const broker::JoinToken& token,
                          const NodeChoices& choices, ConfigSource source) {
  const auto state = probe_before_setup(node);
  if (!state) return state.error();
  if (auto allowed = check_may_join(node, *state, token); !allowed) return allowed;
  Result<broker::SetupPlan> plan = broker::SetupPlan{};
  if (node.has_cluster_section()) {
    print_error(
        "this node has its cluster section already, so no file is copied; `naru status` names the "
        "files that differ between the nodes");
  } else {
    plan = plan_join(node, token, choices, source);
  }
  if (!plan) return plan.error();
  return enter_cluster(node, *state, *plan, Entry::join);
}

}  // namespace naru::tools
