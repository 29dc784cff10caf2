// tools/naru/cluster/create_cluster.hpp
//
// Makes the node of this machine the first of a cluster, and makes the cluster's join token.
//
// Does blocking IO. Lives on the one thread of naru.
#pragma once

#include "broker/config/join/join_token.hpp"
#include "tools/naru/cluster/node_setup.hpp"

namespace naru::tools {

// Returns when the node is a member of a replicated cluster. It changes nothing if that is so.
Result<void> create_cluster(LocalNode& node, const std::string& name, const NodeChoices& choices);

enum class TokenAction : std::uint8_t { show, replace };

// Reads the configuration again, since create_cluster() may have changed it.
Result<broker::JoinToken> make_join_token(LocalNode& node, TokenAction action);

}  // namespace naru::tools
