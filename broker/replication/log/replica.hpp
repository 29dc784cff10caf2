// broker/replication/log/replica.hpp
//
// Replica is one Raft group on this node, with its state machine. Every node has one for each
// group; where it holds no copy, the group is incomplete and idle.
#pragma once

#include <map>
#include <optional>

#include "broker/replication/host/replication_host.hpp"
#include "broker/replication/log/log_positions.hpp"
#include "broker/replication/log/state_machine.hpp"

namespace naru::broker {

struct Replica {
  // Work for the state machine besides entries. ReplicaWriter does it in its next write.
  struct Work {
    bool erases = false;
    std::optional<Bytes> chunk;  // Of a snapshot.
    storage::TimeShift shift;
    bool stores_payloads = false;    // Set if the chunk names a payload that was not stored yet.
    std::function<void()> on_chunk;  // Called when it is synced.
    // Called between two writes, when the store holds exactly the state at `applied`.
    std::vector<std::function<void()>> when_idle;

    bool empty() const { return !erases && !chunk && when_idle.empty(); }
  };

  // Committed entries after `applied` whose rows wait, so that they are written together.
  struct Deferred {
    std::size_t bytes = 0;
    bool is_due = false;  // Set when they are too many or too old; cleared when they are prepared.
  };

  raft::Index applied() const { return positions.applied(); }
  raft::Index deferrable() const { return LogPositions::deferrable(group); }
  bool must_apply() const {
    return deferrable() > applied() && (deferred.is_due || positions.deferred() < deferrable());
  }
  // Returns false if a flush would find nothing to send, save or apply.
  bool has_work() const {
    return group.has_messages() || group.has_unsaved() || deferrable() > applied() || !work.empty();
  }
  // Returns true if the peer has just reported that its copy is damaged.
  bool is_damaged_on(MemberNumber peer, Instant now) const {
    const auto found = damage_reported_at.find(peer);
    return found != damage_reported_at.end() && now - found->second < Seconds{2};
  }

  raft::Group group;
  StateMachine& machine;
  LogPositions positions;
  Deferred deferred{};
  Work work{};
  // On the leader: the entry that it is waiting to commit, and since when.
  raft::Index awaited = 0;
  Instant awaited_since{};
  std::map<MemberNumber, Instant> damage_reported_at{};
  bool is_loading = false;        // The state machine reads a snapshot back, and takes no work.
  bool is_newly_loaded = false;   // `applied` is a snapshot's index, which has to be saved.
  bool has_partial_copy = false;  // From a snapshot's first chunk until it is loaded or erased.
  bool is_damaged = false;        // Some of its rows cannot be read. Cleared by an erasure.
  bool is_touched = false;        // It is in ReplicaSet's list of groups that may have output.
};

}  // namespace naru::broker
