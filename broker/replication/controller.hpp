// broker/replication/controller.hpp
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

#include "broker/replication/directory_replica.hpp"
#include "broker/replication/leadership.hpp"
#include "broker/replication/peer_times.hpp"

namespace naru::broker {

class Controller {
 public:
  Controller(ReplicationHost& host, const ReplicationSettings& settings, ReplicaSet& replicas,
             FrameOutbox& outbox, const Leadership& leadership, const PeerTimes& peers,
             const cluster::Directory& directory);

  // ---- requests of this node
  void admit(const cluster::NodeAt& node);  // Sent once: the node keeps asking.
  void remove(MemberNumber member);
  void move(const std::vector<LaneId>& lanes, MemberNumber to);
  void drain(bool begins);
  bool is_draining() const { return role_.is_draining; }
  // Returns how many lanes of move() are not yet led by their new leader.
  std::size_t moves_pending() const { return moves_.size(); }
  void tick();

  // ---- on the leader of the cluster log; ignored elsewhere
  void on(MemberNumber from, const peer::Admit& admit);
  void on(MemberNumber from, const peer::Describe& describe);
  void on(MemberNumber from, const peer::Remove& remove);
  void on(MemberNumber from, const peer::PreferLeader& prefer);
  void raise_format(FormatVersion version, const std::vector<MemberNumber>& supporters);

 private:
  struct Proposed {
    raft::Term term = 0;
    cluster::Directory directory;
  };

  template <class Request>
  void request(const Request& message);
  void repeat_requests();
  bool has_successor(const cluster::DirectoryMember& member) const;
  void replace_absent();
  // `edit` returns true if the replicas have to be planned again.
  void change(const std::function<bool(cluster::Directory&)>& edit);

  ReplicationHost& host_;
  const ReplicationSettings& settings_;
  ReplicaSet& replicas_;
  FrameOutbox& outbox_;
  const Leadership& leadership_;
  const PeerTimes& peers_;
  const cluster::Directory& directory_;  // The newest committed one that this node knows.
  cluster::MemberRole role_;
  std::map<MemberNumber, Instant> removals_;  // Each with the time when it is given up.
  std::map<LaneId, MemberNumber> moves_;
  Instant repeat_at_;
  std::optional<Proposed> proposed_;  // The newest one of this node as the leader.
};

}  // namespace naru::broker
