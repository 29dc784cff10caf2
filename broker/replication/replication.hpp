// broker/replication/replication.hpp
//
// Replication is a node's part in a replicated cluster. Each lane is a Raft group, and one more
// group, the cluster log, holds the directory.
//
//   shard --propose()--> Raft log, on a majority --> rows --> LaneReplica --LaneCommit--> shard
//
// Telemetry is reported at its commit, and its rows follow; see ReplicaWriter.
//
// The owner passes inputs in, calls pump() after them, and tick() every tick_interval.
//
// No IO: everything goes through ReplicationHost. Used on one thread.
#pragma once

#include <memory>

#include "broker/replication/apply/replica_recovery.hpp"
#include "broker/replication/placement/controller.hpp"
#include "broker/replication/placement/lane_restarts.hpp"
#include "broker/replication/placement/replica_steering.hpp"
#include "broker/replication/placement/replication_status.hpp"
#include "broker/replication/snapshot/snapshot_receiver.hpp"
#include "broker/replication/snapshot/snapshot_sender.hpp"
#include "broker/session/peer/peer_clock.hpp"

namespace naru::broker {

class Replication {
 public:
  static constexpr Millis tick_interval{100};

  // REQUIRES: the rows of recovery->finish() are committed to `store`.
  Replication(std::unique_ptr<ReplicaRecovery> recovery, const storage::KvStore& store,
              cluster::Directory directory, Rng rng);

  // ---- from other nodes. False means that the bytes are malformed.
  bool on_frame(MemberNumber from, BytesView bytes);
  bool on_mail(MemberNumber from, BytesView message);  // That of a mail::Leading.
  void meet(MemberNumber peer);                        // It has greeted on the data link.
  void lose(MemberNumber peer);
  // The link for frames is lost, with those in flight.
  void lose_frames(MemberNumber peer);
  // A connection to the peer has broken, so it may have died.
  void suspect(MemberNumber peer) { replicas_.suspect(peer); }
  // Returns true if the directory has abandoned a member, which only ReplicaRecovery applies.
  bool needs_restart_for(const cluster::Directory& directory) const;
  // A committed directory, from the cluster log or from a peer.
  void on_directory(const cluster::Directory& directory);

  // ---- from this node
  void propose(std::vector<LaneProposal> proposals);
  void on_outcomes(const std::vector<storage::CommitOutcome>& outcomes) {
    replicas_.on_outcomes(outcomes);
  }
  void set_shortage(std::uint8_t shortage) { reports_.set_shortage(shortage); }
  // See Replica::is_damaged.
  void set_damaged(LaneId lane, bool is_damaged);
  // See ReplicaWriter::purge().
  void purge_logs(std::function<void()> done) {
    quiet_ticks_ = 0;
    replicas_.purge_logs(std::move(done));
  }
  Controller& controller() { return controller_; }

  // Returns false if the node has a majority and is idle. status() then need not be read again.
  bool tick();
  // Without `starts_write`, it must be called again soon.
  void pump(bool starts_write = true);

  ReplicationStatus status() const;
  // Returns true if no write and no snapshot is in progress.
  bool is_idle() const { return replicas_.is_idle() && sender_.is_idle(); }
  // No replica needs a journal entry below this number, now or later.
  std::uint64_t journal_needed() const;
  std::uint64_t journal_committed() const { return parts_->context.journal_committed; }
  // Returns null unless this node holds a complete replica.
  LaneState* replica_of(LaneId lane);

 private:
  std::vector<StateMachine*> machines();
  void receive(MemberNumber from, GroupId id, peer::Message& message,
               const storage::TimeShift& shift);
  void commit_directory(const cluster::Directory& directory);
  void rank_replicas();
  bool has_majority() const;
  ReplicationCounts counts() const;
  ReplicationHost& host() const { return parts_->context.host; }
  const ReplicationSettings& settings() const { return parts_->settings; }

  const std::unique_ptr<ReplicaRecovery> parts_;
  cluster::Directory directory_;
  DirectoryReplica directory_replica_;
  NoState no_state_;
  PeerTimes peers_;
  std::map<MemberNumber, PeerClock> clocks_;
  FrameOutbox outbox_;
  ReplicaSet replicas_;
  SnapshotSender sender_;
  SnapshotReceiver receiver_;
  Leadership leadership_;
  PeerReports reports_;
  LaneRestarts restarts_;
  ReplicaSteering steering_;
  Controller controller_;
  std::uint64_t quiet_ticks_ = 0;  // Since a group had work, or a peer came or went.
  bool is_ranked_as_slow_ = false;
};

}  // namespace naru::broker
