// broker/replication/snapshot/snapshot_sender.hpp
//
// SnapshotSender copies the groups that this node leads to the followers that cannot catch up from
// the log. A transfer has one chunk in flight, so the receiver's disk sets its pace.
//
// A follower with a damaged copy first gets a dry run, which reads everything and sends no chunk.
// It erases its copy only after that, because the leader's copy may be the worse one.
//
// No IO. Used on the replication thread. Owned by Replication. Bounded by transfers_max.
#pragma once

#include <map>
#include <memory>
#include <set>

#include "broker/replication/log/replica_set.hpp"

namespace naru::broker {

class SnapshotSender {
 public:
  static constexpr std::size_t transfers_max = 4;  // To one node.

  SnapshotSender(ReplicationHost& host, const ReplicationSettings& settings, ReplicaSet& replicas,
                 FrameOutbox& outbox)
      : host_(host),
        settings_(settings),
        replicas_(replicas),
        outbox_(outbox),
        last_id_(host.wall() << 16) {}

  // Ends the transfers that are obsolete and starts those that are due. A witness gets no data.
  void tick(const cluster::Directory& directory);
  void on(MemberNumber from, const peer::SnapshotAck& ack, const cluster::Directory& directory);
  void lose(MemberNumber peer);
  bool is_idle() const { return transfers_.empty(); }

 private:
  struct Transfer {
    GroupId group = 0;
    MemberNumber to = 0;
    bool has_data = true;
    Instant deadline;
    bool is_dry_run = false;
    peer::SnapshotChunk chunk{};  // The latest one, without its data.
    std::shared_ptr<SnapshotSource> source{};
  };

  void start_due(const cluster::Directory& directory);
  bool is_linked(const raft::FollowerProgress& follower) const;
  bool needs_dry_run(GroupId id, const raft::FollowerProgress& follower) const;
  bool is_wanted(const Transfer& transfer) const;
  void open(std::uint64_t id);
  void read(std::uint64_t id);
  void on_unreadable(const Transfer& transfer, const Error& error);
  void await_follower(Transfer& transfer);
  void send(Transfer& transfer, Bytes data, bool is_last);
  void end_where(const std::function<bool(const Transfer&)>& ends);

  ReplicationHost& host_;
  const ReplicationSettings& settings_;
  ReplicaSet& replicas_;
  FrameOutbox& outbox_;
  std::map<std::uint64_t, Transfer> transfers_;  // By id.
  std::map<MemberNumber, Instant> link_lost_at_;
  // The names of the payloads that each node is believed to have. See LentPayloads.
  std::map<MemberNumber, std::set<Bytes>> sent_payloads_;
  std::uint64_t last_id_;  // Starts from the clock, so that no id of an earlier run returns.
};

}  // namespace naru::broker
