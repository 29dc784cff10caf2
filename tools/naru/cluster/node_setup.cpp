// tools/naru/cluster/node_setup.cpp
#include "tools/naru/cluster/node_setup.hpp"

#include <algorithm>
#include <format>
#include <thread>

#include "broker/app/access/listener_check.hpp"
#include "broker/app/reload/config_check.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "cluster/lanes/replica_plan.hpp"
#include "cluster/net/join_client.hpp"
#include "cluster/net/name_lookup.hpp"
#include "tools/naru/cluster/file_changes.hpp"

namespace naru::tools {
namespace {

using StateKind = NodeState::Kind;

constexpr Millis poll_interval{200};
constexpr Seconds progress_interval{1};
// For a node to stop, and to be admitted. It is below the WatchdogSec of the systemd unit.
constexpr Seconds restart_patience{40};
constexpr Seconds copy_patience{300};  // Without progress.

Instant time_now() { return SystemClock{}.now(); }

bool has_restarted(const NodeState& state, const NodeState& before) {
  return find_member(state.store, "starts") != find_member(before.store, "starts");
}

// A listener that cannot open would stop narud after it has become a member.
std::string list_listener_faults(const std::string& config_file, const Json& status) {
  broker::Config config = broker::load_config(config_file).config;
  const Json open = find_member(status, "listeners");
  std::erase_if(config.listeners, [&](const broker::ListenerConfig& listener) {
    return std::any_of(open.begin(), open.end(), [&](const Json& each) {
      return member_cell(each, "port") == std::to_string(listener.port);
    });
  });
  std::vector<broker::Problem> problems = broker::problems_of_listeners(config);
  for (broker::Problem& problem : problems) problem.kind = broker::Problem::Kind::error;
  return list_errors(problems);
}

Result<void> check_new_config(const LocalNode& node, const NodeState& before, Entry entry) {
  std::string errors = list_errors(broker::check_config(node.config_file()));
  if (errors.empty()) errors = list_listener_faults(node.config_file(), before.status);
  if (errors.empty()) return {};
  const char* const remedy =
      entry == Entry::join ? "; correct that, or configure this node yourself and use --keep-config"
                           : "";
  return Error{Errc::refused,
               std::format("the configuration would not work on this node, so nothing was "
                           "changed{}{}",
                           remedy, errors)};
}

// Returns Errc::unavailable only if narud has exited.
Result<void> await_membership(LocalNode& node, const NodeState& before, Entry entry) {
  bool must_found = entry == Entry::create;
  for (Instant deadline = time_now() + restart_patience;;
       std::this_thread::sleep_for(poll_interval)) {
    const NodeState state = node.probe();
    if (state.kind == StateKind::member) return {};
    if (state.kind == StateKind::silent) {  // Reading a large store can take long.
      if (node.has_exited()) {
        return Error{Errc::unavailable,
                     "narud has exited, and its log says why. The new configuration stays, because "
                     "the node may be a member already; start narud, and repeat this command"};
      }
      deadline = time_now() + restart_patience;
    } else if (state.kind == StateKind::alone) {
      if (!has_restarted(state, before) && time_now() < deadline) continue;
      return Error{Errc::refused,
                   "narud has not started with the cluster section. Its log says "
                   "why, unless it reads another file than " +
                       node.config_file() + "; name that file with --config"};
    } else if (must_found) {
      const auto founded = node.api().call({.method = "POST", .path = "/v1/cluster"});
      if (!founded && founded.error().code != Errc::unavailable)
        return Error{Errc::refused, founded.error().text};
      must_found = !founded;
    } else if (time_now() >= deadline) {
      return Error{Errc::refused,
                   "the cluster has not admitted this node; open this node's cluster port to the "
                   "members, for TCP and UDP, and check `naru status` on a member"};
    }
  }
}

// Returns true if the node runs without a cluster again.
bool restart_alone(LocalNode& node) {
  const NodeState before = node.probe();
  if (!node.restart()) return false;
  for (const Instant deadline = time_now() + restart_patience; time_now() < deadline;
       std::this_thread::sleep_for(poll_interval)) {
    const NodeState state = node.probe();
    if (state.kind == StateKind::alone && has_restarted(state, before)) return true;
  }
  return false;
}

std::size_t count_members(const Json& nodes) { return find_member(nodes, "nodes").size(); }

std::string own_replicas(const Json& nodes) {
  for (const Json& member : find_member(nodes, "nodes")) {
    if (member_cell(member, "state") == "self") return member_cell(member, "replicas");
  }
  return "0";
}

bool are_copies_complete(const Json& nodes) {
  if (count_members(nodes) >= cluster::lane_replicas)
    return member_cell(nodes, "replication.settled") == "true" && own_replicas(nodes) != "0";
  const std::string all = std::to_string(cluster::lane_count);
  return member_cell(nodes, "replication.complete") == all && own_replicas(nodes) != "0";
}

}  // namespace

Result<NodeState> probe_before_setup(LocalNode& node) {
  NodeState state = node.probe();
  if (state.kind == StateKind::silent) return Error{Errc::unavailable, state.reason};
  if (state.kind == StateKind::alone || node.has_cluster_section()) return state;
  return Error{Errc::refused, "narud runs with a cluster section that " + node.config_file() +
                                  " lacks; restart narud, or name its file with --config"};
}

Result<cluster::Address> resolve_node(const broker::HostPort& node) {
  const auto found = cluster::look_up(node.host, node.port);
  if (found && !found->empty()) return found->front();
  return Error{Errc::unavailable, "the name does not resolve"};
}

Result<broker::ClusterConfig> choose_section(const std::string& cluster, const NodeChoices& choices,
                                             const std::string& default_host) {
  const std::string text = choices.address.empty() ? default_host : choices.address;
  const auto address = broker::parse_host_port(text, broker::cluster_port);
  if (!address || address->port == 0 || address->host == "0.0.0.0" || address->host == "::") {
    return Error{Errc::invalid,
                 "give --address the HOST[:PORT] at which the other nodes reach this one"};
  }
  const auto resolved = resolve_node(*address);
  const auto usable = resolved ? cluster::try_cluster_address(*resolved) : resolved.error();
  if (!usable) {
    return Error{Errc::refused,
                 std::format("this node cannot listen on {}: {}; choose another with --address",
                             to_string(*address), usable.error().text)};
  }
  broker::ClusterConfig section;
  section.name = cluster;
  section.address = *address;
  section.zone = choices.zone;
  section.witness = choices.is_witness;
  // Host names can repeat, and a node replaces an unreachable member that has its name.
  section.node_name = "node-" + address->host;
  if (address->port != broker::cluster_port) section.node_name += std::format("-{}", address->port);
  if (!choices.name.empty()) section.node_name = choices.name;
  return section;
}

Result<void> enter_cluster(LocalNode& node, const NodeState& before, const broker::SetupPlan& plan,
                           Entry entry) {
  if (before.kind == StateKind::member) return {};
  FileChanges changes{node.group(), ".before-cluster"};
  if (before.kind == StateKind::alone) {
    auto step = changes.apply(plan);
    if (step) step = check_new_config(node, before, entry);
    if (step) step = node.restart();
    if (!step) {
      changes.undo();
      return step;
    }
    changes.print_summary();
    print_error("restarting the node");
  }
  auto entered = await_membership(node, before, entry);
  if (entered || changes.empty() || entered.error().code == Errc::unavailable) return entered;
  changes.undo();
  print_error(restart_alone(node) ? "the files and the node are as before"
                                  : "the files are as before; see narud's log, and restart it");
  return entered;
}

Result<Json> await_copies(LocalNode& node) {
  std::string printed;
  for (Instant printed_at = time_now();; std::this_thread::sleep_for(poll_interval)) {
    auto nodes = node.api().get("/v1/nodes");
    if (nodes && nodes->contains("cluster")) {
      if (!nodes->contains("replication") || are_copies_complete(*nodes)) return nodes;
      std::string progress =
          std::format("{} of {} lanes are complete", member_cell(*nodes, "replication.complete"),
                      cluster::lane_count);
      if (progress != printed && time_now() >= printed_at + progress_interval) {
        print_error(progress);
        printed = std::move(progress);
        printed_at = time_now();
      }
    }
    if (node.has_exited() || time_now() >= printed_at + copy_patience) {
      return Error{Errc::busy,
                   "this node is a member, but the copies are not complete; see `naru status`, and "
                   "repeat this command to wait again"};
    }
  }
}

void print_safety(const Json& nodes) {
  const std::size_t members = count_members(nodes);
  if (!nodes.contains("replication")) {
    print_error(
        "the cluster is unreplicated; run `naru cluster upgrade` once it has three nodes, or move "
        "lanes to this node with `naru lanes move`");
  } else if (members >= cluster::lane_replicas) {
    print_error(std::format("the cluster has {} nodes, and three copies of its data", members));
  } else {
    print_error(std::format(
        "the cluster does not survive the loss of a node yet; run `naru cluster join` on {}",
        members == 1 ? "two more machines" : "one more machine"));
  }
}

}  // namespace naru::tools
