// broker/session/peer/peer_liveness.hpp
//
// PeerLiveness decides which members this node works with, from the data links, the leases and
// membership's verdicts, and records that in PeerStates.
//
//   linked --Greeting--> greeted --lease ends--> doubted --the peer's lease ends--> link given up
//
// A node acknowledges publishes only while it holds a lease from each greeted peer. It drops a peer
// only after that peer's lease has ended. So a peer that still acknowledges publishes has every
// subscription that this node has acknowledged.
//
// No IO: everything goes through LivenessHost. Used on one thread. Bounded by the known nodes.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "broker/session/context/planted_fault.hpp"
#include "broker/session/peer/peer_states.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/fault_switch.hpp"

namespace naru::broker {

class LivenessHost {
 public:
  enum class Absence : std::uint8_t { hangs, out_of_reach };

  virtual ~LivenessHost() = default;
  virtual Instant now() const = 0;
  // Returns null for a node that is not a member, or no longer.
  virtual const cluster::DirectoryMember* member(const cluster::NodeId& node) const = 0;
  // Returns true if the node is alive and reports that its shards do not respond.
  virtual bool hangs(const cluster::NodeId& node) const = 0;

  // ---- the links; see cluster/net/peers.hpp
  virtual Instant leased_until(const cluster::NodeId& node) const = 0;
  virtual Instant peer_leased_until(const cluster::NodeId& node) const = 0;
  virtual void lend(const cluster::NodeId& node, bool lends) = 0;
  // Ends the links, and calls PeerLiveness::on_link_lost() before it returns.
  virtual void give_up_links(const cluster::NodeId& node) = 0;
  virtual void send_greeting(const cluster::NodeId& node) = 0;

  // ---- the shards
  // The states have changed.
  virtual void update_view() = 0;
  // Returns true while a shard has not taken the latest view.
  virtual bool has_pending_view() const = 0;
  // Shards accept no publishes after this moment.
  virtual void set_good_until(Instant until) = 0;

  // ---- events. After the first two, the host updates the view.
  virtual void on_greeted(MemberNumber peer) = 0;
  virtual void on_lost(const cluster::DirectoryMember& peer) = 0;
  // The member counts as dead here, although membership does not say so.
  virtual void on_absent(const cluster::DirectoryMember& peer, Absence why) = 0;
};

class PeerLiveness {
 public:
  static constexpr Millis tick_interval{100};

  explicit PeerLiveness(LivenessHost& host, FaultSwitch<PlantedFault> planted = {})
      : host_(host), planted_(planted) {}

  // Call when the shards exist. Until then links are tracked, but no peer is greeted.
  void start(MemberNumber self, std::uint16_t shards);
  bool is_started() const { return states_.has_value(); }
  // REQUIRES: is_started().
  PeerStates& states() { return *states_; }  // NOLINT(bugprone-unchecked-optional-access)

  // ---- the data link
  void on_link_opened(const cluster::NodeId& node);
  void on_link_lost(const cluster::NodeId& node);
  // All links were replaced before start().
  void forget_links();
  void on_greeting(const cluster::NodeId& node, std::uint16_t shards);
  // Returns null if the node's other messages must be dropped.
  const cluster::DirectoryMember* accepted(const cluster::NodeId& node) const;

  // ---- membership
  // Takes a verdict, and returns true if the links to the node are to be kept. `has_left` means
  // that the node has stopped by itself. Repeat the verdicts at recheck_at().
  bool keeps_links(const cluster::NodeId& node, bool is_dead, bool has_left);
  Instant recheck_at() const;
  // Call after the states have taken a new directory: nodes may have become members.
  void on_members_changed();

  // Call every tick_interval.
  void tick(const cluster::Directory& directory);

  const std::set<cluster::NodeId>& linked() const { return linked_; }
  bool is_greeted(const cluster::NodeId& node) const { return trusted_until_.contains(node); }

 private:
  void greet(const cluster::NodeId& node);
  void accept_greeting(MemberNumber peer, std::uint16_t shards);
  void check_service(const cluster::NodeId& node);
  void check_leases();
  void check_unlinked(const cluster::Directory& directory);
  void declare_dead(MemberNumber peer);

  LivenessHost& host_;
  const FaultSwitch<PlantedFault> planted_;
  MemberNumber self_ = 0;
  std::optional<PeerStates> states_;
  std::set<cluster::NodeId> linked_;         // Peers with an open data link.
  std::set<cluster::NodeId> lease_expired_;  // Linked, but their lease has run out.
  std::set<cluster::NodeId> dead_;           // Dead or left, according to membership.
  // Dead according to membership, but they may rely on this node until then.
  std::map<cluster::NodeId, Instant> dying_;
  // The peers that this node has greeted. Until then it trusts them without a lease.
  std::map<cluster::NodeId, Instant> trusted_until_;
  // The shard counts of peers that greeted before they were members, or while they hung.
  std::map<cluster::NodeId, std::uint16_t> early_greetings_;
  std::map<MemberNumber, Instant> unlinked_since_;
  Instant good_until_ = Instant::never();  // As the shards have it.
};

}  // namespace naru::broker
