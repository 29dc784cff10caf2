// broker/replication/placement/controller.hpp
//
// Controller changes the directory of a replicated cluster. Every node has one, and sends its
// requests to the node that leads the cluster log until its directory shows their effect. That node
// plans the replicas and proposes the next directory.
//
// No IO. Used on the replication thread. Owned by Replication.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "broker/replication/apply/directory_replica.hpp"
#include "broker/replication/placement/leadership.hpp"
#include "broker/replication/placement/peer_times.hpp"
#include "broker/replication/placement/replication_status.hpp"

namespace naru::broker {

class Controller {
 public:
  Controller(ReplicationHost& host, const ReplicationSettings& settings, ReplicaSet& replicas,
             FrameOutbox& outbox, const Leadership& leadership, const PeerTimes& peers,
             const cluster::Directory& directory, std::function<ReplicationStatus()> status);

  // ---- requests of this node
  void admit(const cluster::NodeAt& node);  // Sent once: the node keeps asking.
  // Has no effect while the member is reachable and not retired, or while a group needs it.
  void remove(MemberNumber member);
  void move(const std::vector<LaneId>& lanes, MemberNumber to);
  void drain(bool begins);
  // Drains this node and gives up its replicas, even if fewer than three remain.
  void retire();
  // Restarts the lanes of ReplicationStatus::stuck. Sent once.
  void restart_stuck_lanes();
  bool is_draining() const { return role_.is_draining; }
  // Returns how many lanes of move() are not yet led by their new leader.
  std::size_t moves_pending() const { return moves_.size(); }
  void tick();

  // ---- on the leader of the cluster log; ignored elsewhere
  void on(MemberNumber from, const peer::Admit& admit);
  void on(MemberNumber from, const peer::Describe& describe);
  void on(MemberNumber from, const peer::Remove& remove);
  void on(MemberNumber from, const peer::PreferLeader& prefer);
  void on(MemberNumber from, const peer::Name& name);
  void on(MemberNumber from, const peer::RestartLanes& restart);
  void raise_format(FormatVersion version, const std::vector<MemberNumber>& supporters);

 private:
  struct Proposed {
    raft::Term term = 0;
    cluster::Directory directory;
  };

  // The member that this new node replaces. Cleared when it is removed, or proves to be alive.
  struct Predecessor {
    MemberNumber number = 0;
    Instant wait_until;  // Until then this node asks for no replicas but those of its predecessor.
  };

  template <class Request>
  void request(const Request& message);
  void repeat_requests();
  MemberNumber find_predecessor() const;
  bool may_remove(MemberNumber member) const;
  void replace_absent();
  void end_restarts();
  // `edit` returns true if the replicas have to be planned again.
  void change(const std::function<bool(cluster::Directory&)>& edit);

  ReplicationHost& host_;
  const ReplicationSettings& settings_;
  ReplicaSet& replicas_;
  FrameOutbox& outbox_;
  const Leadership& leadership_;
  const PeerTimes& peers_;
  const cluster::Directory& directory_;  // The newest committed one that this node knows.
  const std::function<ReplicationStatus()> status_;
  cluster::MemberRole role_;
  Predecessor predecessor_;
  std::map<MemberNumber, Instant> removals_;  // Each with the time when it is given up.
  std::map<LaneId, MemberNumber> moves_;
  Instant repeat_at_;
  std::optional<Proposed> proposed_;  // The newest one of this node as the leader.
};

}  // namespace naru::broker
