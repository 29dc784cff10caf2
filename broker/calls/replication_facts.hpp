// broker/calls/replication_facts.hpp
//
// What operators are shown of a replicated cluster: counts, problems and metrics.
//
// No IO; pure functions of a ReplicationStatus.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/calls/member_facts.hpp"
#include "broker/replication/placement/quorum_checks.hpp"
#include "broker/replication/placement/replication_status.hpp"
#include "storage/base/metrics.hpp"

namespace naru::broker {

// Lanes by state, and ReplicationCounts. All are 0 unless the cluster is replicated.
struct ReplicaTally {
  std::uint64_t complete = 0;
  std::uint64_t degraded = 0;  // Served, but a planned replica is missing or behind.
  std::uint64_t leaderless = 0;
  std::uint64_t elections = 0, leader_changes = 0, refills = 0, lag_max = 0, refilling = 0;
};
ReplicaTally tally_replicas(const std::optional<ReplicationStatus>& status);
std::span<const MetricRow<ReplicaTally>> replica_rows();

// Returns an empty string if this node reaches a majority.
std::string minority_problem(const ReplicationStatus& status);
// Returns an empty string unless this node has stepped aside because of a broken link.
std::string link_problem(const ReplicationStatus& status, const std::vector<MemberFacts>& members);
// Returns "healthy" once the cluster has settled, "rebalancing" while all members work but replicas
// or leaders have yet to move, "degraded" while all lanes serve without some member, or "outage".
// `is_changing` is set while lane moves, a rise of the format version or definitions are pending.
std::string_view cluster_state(const std::vector<MemberFacts>& members,
                               const std::optional<ReplicationStatus>& status, bool is_changing);
std::vector<std::string> replication_problems(const ReplicationStatus& status,
                                              const std::vector<MemberFacts>& members);

// Returns the number of lanes of which the member is a voter.
std::size_t replicas_on(const ReplicationStatus& status, cluster::MemberNumber member);

}  // namespace naru::broker
