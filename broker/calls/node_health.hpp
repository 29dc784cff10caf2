// broker/calls/node_health.hpp
//
// Decides whether a node's status is green, from facts that the node has gathered.
//
// No IO; pure functions.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/calls/member_facts.hpp"
#include "broker/calls/node_facts.hpp"
#include "broker/replication/placement/replication_status.hpp"

namespace naru::broker {

// Returns an empty string if no command is held.
std::string hold_problem(std::size_t held, bool is_clock_doubted);

// Adds the problems of sinks, sources and links to `facts.own_problems`, and sets `facts.problems`
// to those and the problems of the cluster. Each sink gets its `retention_in`.
void judge_health(NodeFacts& facts, WallMillis now, const std::vector<MemberFacts>& members,
                  const std::optional<ReplicationStatus>& replication);

}  // namespace naru::broker
