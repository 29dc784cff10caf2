// tools/naru/cluster/join_cluster.hpp
//
// Makes the node of this machine a member of the cluster of a token.
//
// Does blocking IO. Lives on the one thread of naru.
#pragma once

#include "broker/config/join/join_token.hpp"
#include "tools/naru/cluster/node_setup.hpp"

namespace naru::tools {

enum class ConfigSource : std::uint8_t { member, own };

// Returns when the node is a member, which may be before it has its copies.
Result<void> join_cluster(LocalNode& node, const broker::JoinToken& token,
                          const NodeChoices& choices, ConfigSource source);

}  // namespace naru::tools
