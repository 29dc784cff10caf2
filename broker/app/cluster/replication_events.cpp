// broker/app/cluster/replication_events.cpp
#include "broker/app/cluster/replication_events.hpp"

#include <algorithm>
#include <utility>

#include "storage/base/log.hpp"

namespace naru::broker {

void ReplicationEvents::follow(const ReplicationStatus& status) {
  constexpr std::uint64_t ticks_per_event = 10, lag_noted = 1'000;
  const ReplicationCounts& now = status.counts;
  if (now.ticks < logged_.ticks + ticks_per_event) return;
  const ReplicationCounts before = std::exchange(logged_, now);
  if (std::exchange(has_majority_, status.has_majority) && !status.has_majority)
    log(Severity::warning, "majority_lost", {{"members_reached", status.reached.size()}});
  const std::vector<cluster::MemberNumber> slow = std::exchange(slow_disks_, status.slow_disks);
  for (const cluster::MemberNumber each : status.reached) {
    const bool is_slow = std::ranges::count(slow_disks_, each) != 0;
    if (is_slow == (std::ranges::count(slow, each) != 0)) continue;
    log(is_slow ? Severity::warning : Severity::notice, is_slow ? "disk_slow" : "disk_fast",
        {{"node", each}});
  }
  if (now.elections != before.elections)
    log(Severity::notice, "elections", {{"count", now.elections - before.elections}});
  if (now.leader_changes != before.leader_changes) {
    log(Severity::notice, "leaders_changed",
        {{"lanes", now.leader_changes - before.leader_changes},
         {"leaderless", std::ranges::count(std::span{status.groups}.first(cluster::lane_count), 0,
                                           &LaneStatus::leader)}});
  }
  if (now.refills != before.refills)
    log(Severity::notice, "replicas_refilled", {{"count", now.refills - before.refills}});
  const bool lags = now.lag_max > (is_lagging_ ? lag_noted / 2 : lag_noted);
  if (std::exchange(is_lagging_, lags) != lags)
    log(lags ? Severity::warning : Severity::notice, "replica_lag", {{"entries", now.lag_max}});
}

}  // namespace naru::broker
