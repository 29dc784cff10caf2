// broker/replication/log/entry_deferral.hpp
//
// EntryDeferral lets the rows of telemetry wait for up to a second, so that they are written
// together. The entries are synced in the log, which is cut only up to the applied index, so a
// restart applies them again.
//
// No IO. Used on the replication thread. Owned by ReplicaWriter.
#pragma once

#include <deque>

#include "broker/replication/log/replica.hpp"

namespace naru::broker {

class EntryDeferral {
 public:
  EntryDeferral(const ReplicationSettings& settings, std::deque<Replica>& replicas)
      : settings_(settings), replicas_(replicas) {}

  void defer_entries(Replica& replica);
  void age_deferred();  // Call at each tick.

 private:
  const ReplicationSettings& settings_;
  std::deque<Replica>& replicas_;
  std::size_t ticks_ = 0;
  bool is_busy_ = false;  // Set if an entry was deferred since the last tick.
};

}  // namespace naru::broker
