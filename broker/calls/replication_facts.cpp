// broker/calls/replication_facts.cpp
#include "broker/calls/replication_facts.hpp"
#include "cluster/lanes/replica_plan.hpp"

#include <algorithm>
#include <array>

namespace naru::broker {
namespace {

constexpr std::string_view replicated_lanes_help =
    "Lanes of a replicated cluster as this node sees them: complete, degraded (served, but a "
    "replica is missing or behind) or leaderless. All 0 without replication.";
constexpr auto replica_table = std::to_array<MetricRow<ReplicaTally>>({
    {&ReplicaTally::complete,
     "naru_replicated_lanes",
     MetricKind::gauge,
     replicated_lanes_help,
     {"state", "complete"}},
    {&ReplicaTally::degraded,
     "naru_replicated_lanes",
     MetricKind::gauge,
     replicated_lanes_help,
     {"state", "degraded"}},
    {&ReplicaTally::leaderless,
     "naru_replicated_lanes",
     MetricKind::gauge,
     replicated_lanes_help,
     {"state", "leaderless"}},
    {&ReplicaTally::elections,
     "naru_elections_total",
     MetricKind::counter,
     "Raft elections in which this node was a candidate, including planned handovers.",
     {}},
    {&ReplicaTally::leader_changes,
     "naru_leader_changes_total",
     MetricKind::counter,
     "Times this node has seen a lane get a new leader.",
     {}},
    {&ReplicaTally::lag_max,
     "naru_replica_lag_entries",
     MetricKind::gauge,
     "The most committed log entries that a reachable replica lacks, among the lanes that this "
     "node leads.",
     {}},
    {&ReplicaTally::refilling,
     "naru_replicas_refilling",
     MetricKind::gauge,
     "Reachable replicas that need a full copy from this node.",
     {}},
    {&ReplicaTally::refills,
     "naru_replica_refills_total",
     MetricKind::counter,
     "Full copies of a replica that this node has received.",
     {}},
});

std::span<const LaneStatus> lanes_in(const ReplicationStatus& status) {
  return std::span{status.groups}.first(cluster::lane_count);
}

std::string lanes_text(std::uint64_t count) {
  return std::to_string(count) + " of " + std::to_string(cluster::lane_count) + " lanes";
}

// A failover looks like a handover for as long as the lost member still counts as linked.
bool is_whole(const LaneStatus& lane, const std::vector<MemberFacts>& members) {
  const auto is_well = [](const MemberFacts& each) {
    return each.state == "self" || (each.linked && each.state == "alive");
  };
  return lane.is_complete || (lane.is_handed_over && std::ranges::all_of(members, is_well));
}

// Counts a lane in a handover as complete, and one in a short election as degraded.
ReplicaTally tally_faults(const ReplicationStatus& status,
                          const std::vector<MemberFacts>& members) {
  ReplicaTally tally;
  for (const LaneStatus& lane : lanes_in(status)) {
    if (is_whole(lane, members)) {
      ++tally.complete;
    } else {
      ++(lane.leader != 0 || lane.is_electing ? tally.degraded : tally.leaderless);
    }
  }
  return tally;
}

bool follows_plan(const ReplicationStatus& status) {
  return status.are_roles_known && !status.awaits_handover &&
         std::ranges::all_of(status.groups, &LaneStatus::is_complete);
}

}  // namespace

ReplicaTally tally_replicas(const std::optional<ReplicationStatus>& status) {
  if (!status) return {};
  const ReplicationCounts& counts = status->counts;
  ReplicaTally tally{0,
                     0,
                     0,
                     counts.elections,
                     counts.leader_changes,
                     counts.refills,
                     counts.lag_max,
                     counts.refilling};
  for (const LaneStatus& lane : lanes_in(*status)) {
    ++(lane.leader == 0 ? tally.leaderless : lane.is_complete ? tally.complete : tally.degraded);
  }
  return tally;
}

std::span<const MetricRow<ReplicaTally>> replica_rows() { return replica_table; }

std::string minority_problem(const ReplicationStatus& status) {
  if (status.has_majority) return {};
  return "this node does not reach a majority of the cluster, so it accepts no clients and "
         "acknowledges no publishes; see naru nodes";
}

std::string link_problem(const ReplicationStatus& status, const std::vector<MemberFacts>& members) {
  if (status.yields_to == 0) return {};
  return "the link to " + member_label(members, status.yields_to) +
         " is broken although both nodes run, so this node leaves its lanes and clients to the "
         "others; repair the network between them";
}

std::string_view cluster_state(const std::vector<MemberFacts>& members,
                               const std::optional<ReplicationStatus>& status, bool is_changing) {
  const auto withholds_lanes = [](const MemberFacts& each) {
    return !each.is_reachable() && !each.lanes.empty();
  };
  const bool has_outage = status ? !status->has_majority || status->has_outage
                                 : std::ranges::any_of(members, withholds_lanes);
  if (has_outage) return "outage";
  if (!std::ranges::all_of(members, &MemberFacts::is_reachable)) return "degraded";
  if (status && !status->slow_disks.empty()) return "degraded";
  const bool is_paused =
      std::ranges::any_of(members, &MemberDetails::is_paused, &MemberFacts::details);
  if (is_paused || is_changing || (status && !follows_plan(*status))) {
    // Raft and the leases miss a member before its link is closed.
    const bool has_suspect = std::ranges::any_of(members, [](const MemberFacts& each) {
      return each.state == "suspect" || each.state == "dead";
    });
    return has_suspect ? "degraded" : "rebalancing";
  }
  return status && !replication_problems(*status, members).empty() ? "degraded" : "healthy";
}

std::vector<std::string> replication_problems(const ReplicationStatus& status,
                                              const std::vector<MemberFacts>& members) {
  if (status.is_starting)
    return {
        "this node has just started, and its replicas are behind until it reaches a majority of "
        "the cluster"};
  if (!status.has_majority) return {minority_problem(status)};
  std::vector<std::string> problems;
  problems.reserve(status.slow_disks.size());
  for (const cluster::MemberNumber each : status.slow_disks) {
    problems.push_back("the disk of " + member_label(members, each) +
                       " has been slow, so other nodes lead its lanes until it "
                       "stays fast; check that disk, and what else writes to it");
  }
  const ReplicaTally tally = tally_faults(status, members);
  if (tally.leaderless != 0) {
    problems.push_back(lanes_text(tally.leaderless) +
                       " have no leader, so their sessions, streams and commands are unavailable; "
                       "a lane needs a majority of its replicas");
  }
  for (const cluster::MemberNumber each : awaited_voters(status)) {
    if (std::ranges::count(status.removed, each) == 0) continue;
    problems.push_back("node " + std::to_string(each) +
                       " was removed, but lanes still wait for its vote; run naru nodes --forget " +
                       std::to_string(each) + " --force");
  }
  if (!status.stuck.empty() && awaited_voters(status).empty()) {
    problems.push_back(
        lanes_text(status.stuck.size()) +
        " have lost their replicas for good; naru cluster restart-lanes shows what is gone");
  }
  if (status.are_roles_known && status.may_lead.empty())
    problems.emplace_back(
        "all nodes with data are drained, so none accepts clients; run naru drain --undo on one");
  if (tally.degraded != 0) {
    problems.push_back(lanes_text(tally.degraded) + " lack a replica or are being copied; " +
                       std::to_string(tally.complete) + " are complete");
  }
  const auto has_too_few = [](const LaneStatus& lane) {
    return lane.voters.size() < cluster::lane_replicas;
  };
  if (problems.empty() && std::ranges::any_of(lanes_in(status), has_too_few)) {
    problems.emplace_back(
        "lanes have fewer than three replicas, so the loss of a node can lose data; a replicated "
        "cluster needs three nodes, or two and a witness");
  }
  const LaneStatus& own_log = status.groups[cluster::cluster_log];
  if (problems.empty() && !is_whole(own_log, members)) {
    problems.emplace_back("the cluster's own log lacks a leader or a replica");
  }
  if (problems.empty() && !status.are_roles_known) {
    problems.emplace_back("a member has not reported its zone yet, so replicas may still move");
  }
  return problems;
}

std::size_t replicas_on(const ReplicationStatus& status, cluster::MemberNumber member) {
  return static_cast<std::size_t>(std::ranges::count_if(
      lanes_in(status),
      [&](const LaneStatus& lane) { return std::ranges::count(lane.voters, member) != 0; }));
}

}  // namespace naru::broker
