// tools/naru/cluster/node_setup.hpp
//
// The steps that `naru cluster create` and `naru cluster join` share. Each step starts from what
// the node and its files show, so an interrupted command can be repeated.
//
// Does blocking IO, and prints progress to stderr. Lives on the one thread of naru.
#pragma once

#include "broker/config/join/setup_plan.hpp"
#include "cluster/wire/gossip.hpp"
#include "tools/naru/cluster/local_node.hpp"

namespace naru::tools {

// The command line's choices for this node. An empty value was not given.
struct NodeChoices {
  std::string address, name, zone;
  bool is_witness = false;
};

// Returns the node's state, which is not `silent`, and is `alone` without a cluster section.
Result<NodeState> probe_before_setup(LocalNode& node);

Result<cluster::Address> resolve_node(const broker::HostPort& node);

// Returns this node's cluster section, after checking that it can listen on the address.
Result<broker::ClusterConfig> choose_section(const std::string& cluster, const NodeChoices& choices,
                                             const std::string& default_host);

enum class Entry : std::uint8_t { create, join };

// Writes the plan, checks the configuration, restarts the node, and waits until it is a member.
// After an error the files and the node are as before, unless the error says otherwise.
Result<void> enter_cluster(LocalNode& node, const NodeState& before, const broker::SetupPlan& plan,
                           Entry entry);

// Waits until each lane has all the copies that the members allow. Returns GET /v1/nodes.
Result<Json> await_copies(LocalNode& node);

// Says whether the cluster survives the loss of a node, or what it lacks for that.
void print_safety(const Json& nodes);

}  // namespace naru::tools
