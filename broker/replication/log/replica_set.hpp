// broker/replication/log/replica_set.hpp
//
// ReplicaSet runs the Raft groups of a node: it gives them their messages and the time, sends their
// output, and has it written. Only groups that had an input or have work are flushed, so an idle
// lane costs an occasional check of its deadline and an item in each PeerReports message.
//
// No IO. Used on the replication thread. Owned by Replication.
#pragma once

#include <deque>
#include <vector>

#include "broker/replication/host/frame_outbox.hpp"
#include "broker/replication/log/replica_writer.hpp"
#include "broker/replication/payloads/payload_exchange.hpp"

namespace naru::broker {

class ReplicaSet {
 public:
  // `machines` is by GroupId, and must outlive the set.
  ReplicaSet(ReplicationHost& host, const ReplicationSettings& settings, FrameOutbox& outbox,
             StoredLogs& logs, const std::vector<StateMachine*>& machines, Rng& rng);

  const Replica& operator[](GroupId id) const { return replicas_[id]; }
  // For any change. The group's output follows in the next flush().
  Replica& touch(GroupId id);
  // Gives up this node's copy of the group.
  void erase(GroupId id);

  void purge_logs(std::function<void()> done) { writer_.purge(std::move(done)); }
  PayloadExchange& payloads() { return payloads_; }
  bool admit(const raft::Append& append) { return writer_.admit(append); }
  void on_outcomes(const std::vector<storage::CommitOutcome>& outcomes);
  // These three change only timers, so they touch no group.
  void on_contacts(MemberNumber from, const std::vector<peer::Report::Contact>& contacts,
                   Instant now);
  void on_rests(MemberNumber from, const peer::Rests& rests, Instant now);
  void suspect(MemberNumber peer);
  // Without `compacts`, the logs are left as they are, and idle groups are not visited.
  void tick(bool compacts = true);
  // Sends the groups' output. Returns the groups that were touched since the last call.
  std::vector<GroupId> flush();
  // Starts a write of what the flushed groups have to store, unless one is in progress.
  void write() { writer_.write(); }
  bool is_idle() const { return writer_.is_idle(); }
  std::uint64_t ticks() const { return ticks_; }
  bool is_stalled() const { return writer_.is_stalled(); }
  DiskPace& disk_pace() { return writer_.pace(); }
  // Returns the index up to which this node has the lane's rows, or 0 if it has no copy.
  raft::Index applied_to_copy(LaneId lane) const {
    return !settings_.is_witness && replicas_[lane].group.is_complete() ? replicas_[lane].applied()
                                                                        : 0;
  }

 private:
  void tick_groups(Instant now, bool can_write);
  void step_down_if_blocked(Replica& replica, Instant now) const;

  ReplicationHost& host_;
  const ReplicationSettings& settings_;
  FrameOutbox& outbox_;
  std::deque<Replica> replicas_;  // By GroupId.
  ReplicaWriter writer_;
  PayloadExchange payloads_;
  std::uint64_t ticks_ = 0;
  Instant idle_until_;  // No group needs a tick before then.
  std::vector<GroupId> touched_;
  std::vector<raft::Outgoing> outgoing_;
};

}  // namespace naru::broker
