// broker/session/peer/peer_states.hpp
//
// PeerStates follows how far this node is with each other member, and makes the ClusterView of its
// shards out of that and of where the lanes are.
//
//   away --greeted--> greeted --told--> known <--heard, quiet--> doubted
//     ^                                   |                         |
//     +---------------- lost -------------+-------------------------+
//
// Unless it is known, or known to be dead, this node cannot tell who wants a message there, and
// takes no QoS 1 or 2 publish (ClusterView::knows_all). Of a dead one it has to have heard what the
// lanes want that it is home to, since this node is up: from itself, or from another that has.
// A peer that waits for our word on its new
// filters gives us up later than we come to doubt it: so none of them is missed.
//
// Sans-IO. One thread. Owned by the edge. Bounded by the members of the cluster.
#pragma once

#include <map>
#include <set>
#include <utility>

#include "broker/session/context/cluster_view.hpp"
#include "cluster/lanes/directory.hpp"

namespace naru::broker {

class PeerStates {
 public:
  PeerStates(MemberNumber self, std::uint16_t shards) : self_(self), shards_(shards) {}

  // Lanes change their home: nobody publishes meanwhile.
  void hold(bool is_held) { held_ = is_held; }
  // Between these calls this node has inherited lanes, and waits for the members of their groups.
  // Nothing is published meanwhile. The calls may nest.
  void begin_rebuild() { ++rebuilds_; }
  void end_rebuild() { --rebuilds_; }
  // homes: by lane. A member that is new is away, and not known to be dead.
  void place(std::vector<MemberNumber> homes, const std::vector<MemberNumber>& members);
  // Takes the members and the leaders from a directory.
  void place(const cluster::Directory& directory);
  // In a replicated cluster the leaders come from here instead; 0 means none.
  void use_leaders(std::vector<MemberNumber> leaders) { homes_ = std::move(leaders); }
  void greeted(MemberNumber peer, std::uint16_t shards) {
    peers_[peer] = {shards, false, false, false, peers_[peer].heard_of, {}};
    unmet_.erase(peer);
  }
  // Where the lanes are, as that peer says. Ahead of what it tells of those it has got.
  void placed(MemberNumber peer, std::vector<MemberNumber> homes) {
    peers_[peer].homes = std::move(homes);
  }
  void told(MemberNumber peer);
  // The peer's table has only routes of lanes. If the leaders of all lanes have sent theirs, it
  // adds nothing, and publishes need not wait for it: that takes seconds in a large fleet.
  void has_only_lane_routes(MemberNumber peer);
  void quiet(MemberNumber peer, bool is_quiet) { peers_[peer].quiet = is_quiet; }
  void lost(MemberNumber peer) {
    const Peer& it = peers_[peer];
    peers_[peer] = {0, false, it.dead, false, it.heard_of, {}};
  }
  // By the word of the other nodes, or for having been out of reach for long; until it greets
  // again.
  void died(MemberNumber peer) {
    peers_[peer].dead = true;
    unmet_.erase(peer);
  }
  // Another node has told what its lanes want.
  void heard_of(MemberNumber peer) { peers_[peer].heard_of = true; }

  const std::vector<MemberNumber>& homes() const { return homes_; }
  bool is_dead(MemberNumber peer) const;
  bool has_greeted(MemberNumber peer) const;  // On its current link.
  // A dead one of which nobody has told that; 0: there is none.
  MemberNumber unheard() const;
  // What its lanes want is known here.
  bool can_tell_of(MemberNumber peer) const;

  ClusterView view() const;

 private:
  struct Peer {
    std::uint16_t shards = 0;  // 0: it is away.
    bool known = false;        // It has told all it wants.
    bool dead = false;
    bool quiet = false;
    bool heard_of = false;            // What its lanes want, once since this node is up.
    std::vector<MemberNumber> homes;  // As it has said since it greeted; empty: nothing.
  };
  bool is_settled(MemberNumber number, const Peer& peer) const;

  MemberNumber self_;
  std::uint16_t shards_;
  std::vector<MemberNumber> homes_;
  std::map<MemberNumber, Peer> peers_;
  std::set<MemberNumber> unmet_;  // The members of the start that are neither greeted nor dead.
  bool is_placed_ = false;        // Set by the first place().
  std::bitset<cluster::lane_count> inherited_;
  unsigned rebuilds_ = 0;
  bool held_ = false;
  bool is_replicated_ = false;
  FormatVersion format_version_ = format_version_min;
};

}  // namespace naru::broker
