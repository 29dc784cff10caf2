// broker/replication/log/entry_deferral.cpp
#include "broker/replication/log/entry_deferral.hpp"

#include <utility>

namespace naru::broker {

void EntryDeferral::defer_entries(Replica& replica) {
  Replica::Deferred& deferred = replica.deferred;
  for (raft::Index index = replica.positions.deferred() + 1; index <= replica.deferrable();
       ++index) {
    const raft::Entry& entry = replica.group.log().at(index);
    if (!entry.data || !replica.machine.defer_entry(entry.data)) break;
    replica.positions.defer(index, replica.group);
    deferred.bytes += entry.bytes();
    is_busy_ = true;
  }
  if (deferred.bytes > settings_.log_bytes / 16 / cluster::lane_count) deferred.is_due = true;
}

// The lanes take turns, so that no write is large.
void EntryDeferral::age_deferred() {
  constexpr std::size_t ticks_max = 10;
  const bool is_busy = std::exchange(is_busy_, false);
  const std::size_t turn = ++ticks_ % ticks_max;
  for (std::size_t id = 0; id < replicas_.size(); ++id) {
    Replica& replica = replicas_[id];
    if (replica.positions.deferred() > replica.applied() && (!is_busy || id % ticks_max == turn))
      replica.deferred.is_due = true;
  }
}

}  // namespace naru::broker
