// broker/replication/placement/leadership.hpp
//
// Leadership turns this node's Raft leaderships into lanes that its shards serve, and tracks which
// node serves each of the other lanes.
//
//   elected, first entry applied --> prepared on its shard --> claimed and served --> resigned
//
// A claim or a resignation reaches a peer before any hop that relies on it. A lane that this node
// has resigned is prepared again only when no hop for the earlier term can still arrive. Such a hop
// could otherwise overtake one that was dropped.
//
// No IO. Used on the replication thread. Owned by Replication.
#pragma once

#include <deque>
#include <map>
#include <vector>

#include "broker/replication/apply/lane_replica.hpp"
#include "broker/replication/log/replica_set.hpp"

namespace naru::broker {

class Leadership {
 public:
  // After the link to a leader is lost, publishes wait this long for its successor. Until then the
  // surviving replicas may not have announced the lane's newest subscriptions.
  static constexpr Seconds pause_max{5};

  // The latest claim of a group. `leader` is 0 if it no longer holds.
  struct Known {
    MemberNumber leader = 0;
    peer::Claim claim;
    Instant leader_since{};  // Of the present value of `leader`.
    bool is_missed = true;   // It has had no leader since the start, or since a link was lost.
  };

  // `lanes` is empty on a witness, which serves none.
  Leadership(ReplicationHost& host, const ReplicationSettings& settings, ReplicaSet& replicas,
             std::deque<LaneReplica>& lanes, const cluster::Directory& directory);

  void meet(MemberNumber peer);  // The data link is open, and the peer has greeted.
  void lose(MemberNumber peer);
  void on(MemberNumber from, const peer::Claims& claims);
  void on(MemberNumber from, const peer::ClaimsSeen& seen);
  // Follows these groups' Raft state, and announces what has changed.
  void update(const std::vector<GroupId>& touched);
  // Refreshes the pause, and the claims' details. `has_majority` is false on a partition's
  // minority.
  void tick(bool has_majority, bool refreshes_claims = true);

  bool serves(GroupId id, raft::Term term) const;
  std::uint64_t leader_changes() const { return leader_changes_; }
  const Known& known(GroupId id) const { return known_[id]; }

 private:
  struct Own {
    raft::Term term = 0;            // In which it is prepared or served; 0 if neither.
    std::uint64_t resigned_at = 0;  // The count of resignations that included it.
  };
  struct Peer {
    std::uint64_t seen = 0;      // Of our resignations, confirmed by the peer.
    std::uint64_t answered = 0;  // Of its resignations, confirmed to it.
  };
  struct Pause {
    Instant missed_since;
    bool has_majority = false;
    bool is_on = true;
  };

  bool should_lead(GroupId id) const;
  raft::Term term_to_serve(GroupId id) const;  // Returns 0 unless should_lead().
  bool is_quiet_since(std::uint64_t resignation) const;
  void promote(GroupId id);
  void resign(GroupId id);
  // Reuses the memory of `claim`.
  peer::Claim claim_of(GroupId id, peer::Claim claim = {}) const;
  void set_leader(GroupId id, MemberNumber leader);
  void set_claim(GroupId id, peer::Claim claim);
  void announce();
  void send_claims(MemberNumber to);
  void use_view(std::function<void()> done);
  void after_hops_are_sent(std::function<void()> then);

  ReplicationHost& host_;
  const ReplicationSettings& settings_;
  ReplicaSet& replicas_;
  std::deque<LaneReplica>& lanes_;
  const cluster::Directory& directory_;
  std::vector<Own> own_;                // By GroupId.
  std::vector<Known> known_;            // By GroupId.
  std::map<MemberNumber, Peer> peers_;  // This node is among them.
  std::uint64_t resignations_ = 0;
  std::uint64_t announced_resignations_ = 0;
  std::uint64_t leader_changes_ = 0;
  Pause pause_;
  bool are_claims_changed_ = false;
  bool is_view_changed_ = false;
};

}  // namespace naru::broker
