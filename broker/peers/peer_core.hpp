// broker/peers/peer_core.hpp
//
// PeerCore is a node's dealings with the other members of its cluster. It greets them, exchanges
// routes and hops with them, notices their loss, applies each new directory, and makes the shards'
// ClusterView from all that.
//
//   links open --the shards exist--> serve() --> on_directory() --> peers are greeted
//
// Mail for one shard of a peer arrives in order, after the updates of all routes that existed when
// it was sent. A peer that was lost is greeted again, and gets all routes again.
//
// No IO: everything goes through peer_hosts.hpp. Used on the cluster's thread, except for send().
// Bounded by the members and by PeerTraffic.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "broker/peers/frame_links.hpp"
#include "broker/peers/peer_hosts.hpp"
#include "broker/peers/peer_routes.hpp"
#include "broker/peers/peer_traffic.hpp"
#include "broker/session/peer/peer_liveness.hpp"
#include "broker/session/peer/route_sync.hpp"
#include "storage/base/rng.hpp"

namespace naru::broker {

class ReplicationDriver;

// Returns the view with which the shards of a node begin. It reaches no peer.
ClusterView first_view(const cluster::Directory& directory, const cluster::NodeId& self,
                       std::uint16_t shards);

struct PeerSettings {
  std::size_t route_parts_per_step = 1;  // See RouteSync.
  FaultSwitch<PlantedFault> planted;
};

// What the node must do after PeerCore::on_directory().
enum class DirectoryOutcome : std::uint8_t {
  not_serving,  // Nothing: the directory is applied after serve().
  applied,
  removed,                  // Stop, because this node is no longer a member.
  restart_for_replication,  // The cluster has become replicated.
  restart_for_removal,      // A member was removed by force.
};

class PeerCore final : private LivenessHost {
 public:
  using NodeId = cluster::NodeId;
  static constexpr Millis tick_interval = PeerLiveness::tick_interval;

  // The host, the links and the routes must outlive it.
  PeerCore(PeerCoreHost& host, PeerLinks& links, PeerRoutes& routes, Rng rng,
           const PeerSettings& settings = {});

  // Call one of them when the `count` shards exist, and then on_directory(). With `replication`,
  // start that in between.
  void serve(MemberNumber self, PeerShards& shards, std::uint16_t count, LaneMover& mover);
  void serve(MemberNumber self, PeerShards& shards, std::uint16_t count,
             ReplicationDriver& replication);
  bool is_serving() const { return liveness_.is_started(); }

  // ---- from the links
  void on_link_opened(const NodeId& node, cluster::LinkClass kind);
  void on_link_lost(const NodeId& node, cluster::LinkClass kind);
  // Returns false for a message that is the caller's: one of Founding, or an API call.
  bool on_message(const NodeId& node, cluster::LinkClass kind, BytesView message);
  // A peer has acknowledged bytes, so its links may have capacity again.
  void on_acknowledged();
  // A connection to the node has broken, so the node may have died.
  void on_link_reset(const NodeId& node);
  // All links were replaced before serve().
  void forget_links();

  // ---- the directory
  // Call it with each directory, before on_directory(). Settles the clock if no peer can.
  void settle_clock(const cluster::Directory& directory);
  // REQUIRES: the directory is stored.
  DirectoryOutcome on_directory(const cluster::Directory& directory);
  // Removes a member from `next`, a copy of the directory of an unreplicated cluster. The linked
  // members inherit its lanes. Returns false if that is impossible.
  bool plan_removal(cluster::Directory& next, const NodeId& self, MemberNumber number) const;

  // ---- time
  // Call every tick_interval.
  void tick();
  // Lets each peer verify its copy of this node's routes. Call it every few seconds.
  void send_route_checksum();

  // ---- from a shard, on its thread
  // `losses` is the count in the shard's view for that member. If it is outdated, the hops are
  // dropped, because they may depend on others that were lost with the link.
  void send(Place place, std::uint32_t losses, const std::vector<Hop>& hops, StoreMillis now);

  // ---- for the LaneMover and the ReplicationDriver. A shard calls `done`, on its own thread.
  // Sends at once, so it can overtake the outbox. Dropped if the member is not linked.
  void send_direct(MemberNumber to, Bytes mail);
  // Sends in order with this node's route updates and hops.
  void send_in_order(MemberNumber to, Bytes mail);
  void hold_publishes(bool is_held, std::function<void()> done);
  void use_leaders(const std::vector<MemberNumber>& leaders, bool is_paused,
                   std::function<void()> done);
  FrameLinks::Link frame_link();
  PeerCoreHost& host() const { return host_; }
  // REQUIRES: is_serving().
  StoreMillis store_now() const { return shards_->store_now(); }
  std::uint16_t shard_count() const { return shard_count_; }

  // ---- state
  // Takes membership's verdicts.
  PeerLiveness& liveness() { return liveness_; }
  // REQUIRES: is_serving().
  PeerStates& states() { return liveness_.states(); }
  const cluster::DirectoryMember* member(const NodeId& node) const override;
  bool is_linked(const NodeId& node) const { return liveness_.linked().contains(node); }
  const std::set<NodeId>& control_linked() const { return control_linked_; }
  // Returns true if a link, a view or a clock may have changed since the last call.
  bool take_change() { return std::exchange(has_changed_, false); }

 private:
  // Holds the host's lock, which guards outbox_, the sending calls of sync_, and writes to losses_.
  class OutboxLock {
   public:
    explicit OutboxLock(PeerCore& core) : core_(core) {
      core_.host_.lock_outbox();
      core_.is_locked_ = true;
    }
    ~OutboxLock() {
      core_.is_locked_ = false;
      core_.host_.unlock_outbox();
    }
    OutboxLock(const OutboxLock&) = delete;
    OutboxLock& operator=(const OutboxLock&) = delete;

   private:
    PeerCore& core_;
  };

  // LivenessHost.
  Instant now() const override { return host_.now(); }
  bool hangs(const NodeId& node) const override;
  Instant leased_until(const NodeId& node) const override { return links_.leased_until(node); }
  Instant peer_leased_until(const NodeId& node) const override {
    return links_.peer_leased_until(node);
  }
  void lend(const NodeId& node, bool lends) override { links_.lend(node, lends); }
  void give_up_links(const NodeId& node) override { links_.give_up_links(node); }
  void send_greeting(const NodeId& node) override;
  void update_view() override { use_view(); }
  bool has_pending_view() const override { return pending_views_ != 0; }
  void set_good_until(Instant until) override { routes_.set_good_until(until); }
  void on_greeted(MemberNumber peer) override;
  void on_lost(const cluster::DirectoryMember& peer) override;
  void on_absent(const cluster::DirectoryMember& peer, Absence why) override;

  // peer_core.cpp
  void start(MemberNumber self, PeerShards& shards, std::uint16_t count);
  const NodeId& node_of(MemberNumber number) const;
  void use_view(std::function<void()> done = [] {});
  // Runs `work` on the cluster's thread once every shard has the new view.
  void use_view_then(std::function<void()> work);
  void check_view(const ClusterView& view) const;
  void probe_clocks();
  void follow_traffic(Instant now);
  void ask_for_unheard(Instant now);

  // peer_core_mail.cpp
  void on_clock_probe(const NodeId& node, BytesView probe);
  void on_frame_piece(const NodeId& node, BytesView piece);
  void on_mail(const cluster::DirectoryMember& from, NodeMail& mail, std::size_t bytes);
  void on_routes(MemberNumber peer, const cluster::NodeAt& at, const mail::Routes& routes);
  void put_far(const NodeId& node, MemberNumber peer, mail::Hops&& mail, std::size_t bytes);
  void send_route_table(MemberNumber peer, MemberNumber of);
  void send_route_step();
  void confirm_lanes();
  void forget_routes();
  void put(MemberNumber to, Bytes mail);
  void flush();

  // peer_core_directory.cpp
  void apply_unreplicated(const cluster::Directory& directory);
  void apply_replicated(const cluster::Directory& directory);
  void on_directory_applied(const cluster::Directory& directory, bool gains, bool inherits);
  void forget_removed(const cluster::Directory& directory);

  PeerCoreHost& host_;
  PeerLinks& links_;
  PeerRoutes& routes_;
  Rng rng_;
  const FaultSwitch<PlantedFault> planted_;
  PeerLiveness liveness_;
  RouteSync<PeerRoutes> sync_;
  PeerTraffic traffic_;
  std::set<NodeId> control_linked_;  // Peers with an open control link.
  std::set<NodeId> bulk_linked_;     // Peers with an open bulk link.
  std::vector<NodeId> slow_;         // As in the latest view.
  bool has_changed_ = false;         // Cleared by take_change().

  // Set by serve(). Exactly one of mover_ and replication_ is then set.
  MemberNumber self_ = 0;
  PeerShards* shards_ = nullptr;
  std::uint16_t shard_count_ = 0;
  LaneMover* mover_ = nullptr;
  ReplicationDriver* replication_ = nullptr;

  // Shared with the shards.
  std::atomic<int> pending_views_ = 0;  // The views that some shard has not taken yet.
  bool is_locked_ = false;              // Set while an OutboxLock exists.
  std::vector<std::pair<MemberNumber, Bytes>> outbox_;
  // As in ClusterView. Only the cluster's thread writes it, so that thread reads without the lock.
  std::map<MemberNumber, std::uint32_t> losses_;
};

}  // namespace naru::broker
