// broker/app/cluster/transition_watch.hpp
//
// TransitionWatch tells the short states of a planned change from faults. During a handover a lane
// has no leader, and its new leader knows of no replica in sync until each has answered. One status
// cannot tell that from a loss, so this class remembers the previous one. No decision of the
// replication depends on it.
//
// No IO. Used on the cluster's thread. Owned by NodeReplication.
#pragma once

#include <optional>
#include <vector>

#include "broker/replication/placement/replication_status.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class TransitionWatch {
 public:
  explicit TransitionWatch(Duration election_timeout) : patience_(2 * election_timeout) {}

  // Sets is_starting, and each group's is_electing and is_handed_over. None of them stays set for
  // longer than two election timeouts. Call it with each new status.
  void mark(ReplicationStatus& status, Instant now);

 private:
  struct Group {
    LaneStatus complete;  // Its last complete state. The leader is 0 once it has had a fault since.
    std::optional<Instant> handover_since;  // Set when another leader, or none, follows that state.
    std::optional<Instant> leaderless_since;
  };

  Duration patience_;
  std::vector<Group> groups_;
  std::optional<Instant> started_at_;
  bool had_majority_ = false;
};

}  // namespace naru::broker
