// cluster/membership/membership.hpp
//
// Membership finds out which nodes are there, and tells the others about this one: SWIM with the
// additions of Lifeguard. What it says is a hint, never an authority: no promise rests on it.
//
// Sans-IO: datagrams and time go in; datagrams and changes come out, to be taken and cleared after
// each call. One thread; owned by the edge with the socket. Bounded: see MembershipSettings.
// Sources: Das and others: SWIM (2002); Dadgar and others: Lifeguard (2017).
//
//   alive <-> suspect -> dead     by the others; a member contradicts with a higher version
//   alive -> left                 by itself
//   any -> not in members()       removed by an operator; its tombstone keeps it out
//
// Who is dead, and each seed, is dialled for ever.
#pragma once

#include <optional>

#include "cluster/membership/awareness.hpp"
#include "cluster/membership/dials.hpp"
#include "cluster/membership/member_table.hpp"
#include "cluster/membership/probes.hpp"
#include "cluster/membership/rumours.hpp"
#include "cluster/membership/suspicions.hpp"

namespace naru::cluster {

struct Datagram {
  Address to;
  Gossip gossip;
};

// Something about a member is new. Who is not known counts as left.
struct MemberChange {
  NodeId node;
  MemberState before = MemberState::left;  // The same as now: its health, links or address.
  MemberState now = MemberState::left;
  bool restarted = false;  // It is another process than before, or the first.
};

// Another process says that it is this node, or did when this one began with an old number.
struct Conflict {
  Address other;
  std::uint32_t incarnation = 0;
  Instant heard;
};

enum class Standing : std::uint8_t {
  member,
  left,     // Says goodbye, for as long as it is asked.
  removed,  // An operator removed this node; it says nothing any more.
};

class Membership {
 public:
  // here: where others reach it. REQUIRES: an incarnation above 0 that `self` never had.
  Membership(const ClusterId& cluster, const NodeId& self, std::uint32_t incarnation,
             const Address& here, const MembershipSettings& settings, Rng rng);

  // Once it is founded or joined; nobody before that. Begins with no members.
  void set_cluster(const ClusterId& cluster);
  void set_seeds(std::vector<Address> seeds);
  void receive(const Gossip& gossip, const Address& from, Instant now);
  void on_time(Instant now);
  Instant next_deadline() const { return next_; }

  // `number` is given here. Not to serve is told; it is no reason to be called dead.
  void set_health(const Health& health);
  // Its link was reset: is it still there? Asks directly and through others at once.
  void suspect_link(const NodeId& node, Instant now);
  void leave(Instant now);
  // By an operator. Of this node itself: it leaves.
  void remove(const NodeId& node, Instant now);

  const std::map<NodeId, Member>& members() const { return table_.members(); }  // The others.
  const MemberRow& own() const { return own_; }
  Standing standing() const { return standing_; }
  // While there is one, neither process may serve.
  const std::optional<Conflict>& conflict() const { return conflict_; }
  // Of somebody at a seed, while this node has none.
  const std::optional<ClusterId>& cluster_heard() const { return cluster_heard_; }
  // Returns a node of another cluster that has sent a datagram with this key since the last call.
  std::optional<Address> take_stranger();
  bool has_stranger() const { return stranger_.has_value(); }

  std::vector<Datagram>& output() { return output_; }
  std::vector<MemberChange>& changes() { return changes_; }

 private:
  struct Due {
    Instant probe, news, sync, table;
  };
  using Members = std::vector<const MemberRow*>;

  // Time (membership.cpp).
  Instant advance(Instant now);
  void plan();
  void probe(const NodeId& node, Instant now, bool link_reset);
  void follow_probes(Instant now);
  void judge(Instant now);
  void tell_news();
  void dial(Instant now);

  // What others say (hearing.cpp).
  void hear(const Gossip& gossip, const Address& from, Instant now);
  void hear_stranger(const Gossip& gossip, const Address& from);
  bool hear_sender(const Gossip& gossip, Instant now);
  void hear_row(const Gossip& gossip, const MemberRow& row, Instant now);
  void hear_conflict(const Address& other, std::uint32_t incarnation, Instant now);
  void respond(const Gossip& gossip, const Address& from, Instant now);
  void pass_on(const Gossip& gossip, const Address& from, Instant now);
  void take(const MemberRow& row, Instant now);
  void take(const LinksRow& row);
  void take(const TombstoneRow& row, Instant now);
  void contradict(const MemberRow& row, Instant now);
  void suspect(const MemberRow& row, Instant now);
  bool heard_lately(const Member& member) const;

  // What this node says (telling.cpp).
  Gossip to(const NodeId& node, GossipKind kind) const;
  void send(const Address& to, Gossip gossip);
  void send_table(const Gossip& heard, const Address& to);
  void ask_sync(const MemberRow& member);
  std::optional<Row> row_of(const Rumour& rumour);
  Members choose_alive(std::size_t count, const NodeId& except);

  MembershipSettings settings_;
  Rng rng_;
  ClusterId cluster_;
  std::optional<ClusterId> cluster_heard_;
  std::optional<Address> stranger_;
  MemberRow own_;
  LinksRow own_links_;
  Standing standing_ = Standing::member;
  std::optional<Conflict> conflict_;
  std::vector<Address> seeds_;
  MemberTable table_;
  Suspicions suspicions_;
  Rumours rumours_;
  Probes probes_;
  ProbeRound round_;
  Dials dials_;
  Awareness awareness_;
  Due due_;
  std::optional<Instant> began_;
  Instant now_, next_;
  std::vector<Datagram> output_;
  std::vector<MemberChange> changes_;
};

}  // namespace naru::cluster
