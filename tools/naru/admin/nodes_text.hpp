// tools/naru/admin/nodes_text.hpp
//
// What `naru nodes` prints: a line for each member of the cluster, then what is wrong, in words.
//
// Sans-IO: the broker's answer goes in, text comes out. Lives on the one thread of naru.
// Bounded by: the members of the cluster.
#pragma once

#include <string>

#include "tools/naru/cli/output.hpp"

namespace naru::tools {

// With `is_wide`, each member's line ends with its name and version in either shape.
// REQUIRES: shape is not json.
std::string nodes_text(const Json& answer, Shape shape, bool is_wide = false);
// A sentence for each member that came when all lanes had a home. Empty: there is none.
std::string laneless_text(const Json& answer);
// Returns "node 1 (node-1), node 2 (node-2)", or an empty string if no member is drained.
std::string drained_text(const Json& answer);

// Prints to stderr that the cluster is unreplicated, if the status or the list of nodes says so.
void print_cluster_notice(const Json& answer);

}  // namespace naru::tools
