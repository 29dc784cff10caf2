// broker/peers/peer_hosts.hpp
//
// What PeerCore needs of its node. The server and the simulator each implement these interfaces.
//
// Every call comes on the cluster's thread, unless its comment says otherwise.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <set>

#include "broker/session/context/cluster_view.hpp"
#include "broker/session/hop/node_mail.hpp"
#include "broker/session/peer/peer_clock.hpp"
#include "cluster/lanes/directory.hpp"
#include "cluster/links/link.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

// The links to the other nodes. cluster/net/peers.hpp describes each call.
class PeerLinks {
 public:
  virtual ~PeerLinks() = default;
  virtual bool send_on_link(const cluster::NodeId& node, cluster::LinkClass kind,
                            BytesView message) = 0;
  virtual cluster::LinkProgress progress(const cluster::NodeId& node,
                                         cluster::LinkClass kind) const = 0;
  virtual void hold_data_link(const cluster::NodeId& node, bool is_held) = 0;
  // Both end the node's links, and call PeerCore::on_link_lost() before they return.
  virtual void refuse_links(const cluster::NodeId& node) = 0;
  virtual void give_up_links(const cluster::NodeId& node) = 0;

  virtual void lend(const cluster::NodeId& node, bool lends) = 0;
  virtual Instant leased_until(const cluster::NodeId& node) const = 0;
  virtual Instant peer_leased_until(const cluster::NodeId& node) const = 0;
};

// An event for the log.
struct PeerEvent {
  enum class Kind : std::uint8_t {
    known,              // The member's routes are complete.
    lost,               // Its data link has ended.
    hangs,              // It reports that its shards do not respond.
    out_of_reach,       // It has not greeted for a long time.
    wrong_routes,       // This node's copy of its routes does not match its checksum.
    dead_member_known,  // The node `at` has sent the routes of the dead member `number`.
  };
  Kind kind = Kind::known;
  MemberNumber number = 0;
  cluster::NodeAt at;
};

class PeerCoreHost {
 public:
  virtual ~PeerCoreHost() = default;

  // ---- on any thread
  // Runs `work` on the cluster's thread, after the current call and all work posted earlier.
  virtual void post(std::function<void()> work) = 0;
  // The lock that orders the mail of the shards and of the cluster's thread. It is not recursive.
  virtual void lock_outbox() = 0;
  virtual void unlock_outbox() = 0;

  // ---- the directory; see cluster/lanes/founding.hpp
  // Returns null until this node has joined. It can be newer than the last one that was applied.
  virtual const cluster::Directory* directory() const = 0;
  // If the directory is newer, both store it and then call PeerCore::on_directory().
  virtual void on_peer_directory(const cluster::NodeId& node, cluster::Directory directory) = 0;
  virtual void adopt_directory(const cluster::Directory& committed) = 0;

  // ---- the clocks; see broker/session/peer/cluster_clock.hpp
  virtual Instant now() const = 0;
  virtual WallMillis wall() const = 0;
  virtual bool is_clock_settled() const = 0;
  virtual void settle_clock_alone() = 0;
  virtual Bytes tick_clock() = 0;
  virtual Bytes receive_probe(MemberNumber from, BytesView probe) = 0;

  // Returns true if membership says that the node is alive and its shards do not respond.
  virtual bool reports_hang(const cluster::NodeId& node) const = 0;
  virtual void report(const PeerEvent& event) = 0;
};

// Hops from a peer, which the receiving shard decodes.
struct FarMail {
  mail::Hops hops;
  StoreMillis sent_at = 0;  // By this node's store time.
  // Set by a shard that cannot decode hops of this link. No shard then takes any later ones.
  std::shared_ptr<std::atomic<bool>> is_unreadable;
  MemberNumber sender = 0;

  // Call it on the shard. Returns no hops if this mail or an earlier one is malformed.
  std::vector<Hop> decode() const {
    std::vector<Hop> decoded;
    if (!decode_hops(hops, sent_at, decoded)) *is_unreadable = true;
    if (*is_unreadable) decoded.clear();
    return decoded;
  }
};

// This node's shards. Views and hops reach a shard in the order of the calls.
class PeerShards {
 public:
  virtual ~PeerShards() = default;
  // The last shard that takes the view calls `done`, on its own thread.
  virtual void use_view(const ClusterView& view, std::function<void()> done) = 0;
  // Unless `done` is empty, the shard calls it when it has processed the hops.
  // REQUIRES: the node has that shard.
  virtual void put_far(FarMail&& mail, std::function<void()> done) = 0;
  virtual StoreMillis store_now() const = 0;
};

// Moves lanes between the nodes of an unreplicated cluster; see cluster/lanes/lane_moves.hpp.
class LaneMover {
 public:
  virtual ~LaneMover() = default;
  // Called before the shards get the new view. Arriving lanes are loaded when it returns.
  virtual void on_directory(const cluster::Directory& directory) = 0;
  virtual void on_peers(std::set<MemberNumber> reachable) = 0;
  // Returns false if the message is malformed.
  virtual bool on_message(MemberNumber from, BytesView message, PeerClock& clock) = 0;
  virtual void on_time() = 0;
  // Calls `done` when the shared subscriptions of inherited lanes exist again, with every reachable
  // member. REQUIRES: all shards have the view in which this node leads those lanes.
  virtual void await_groups(std::function<void()> done) = 0;
};

}  // namespace naru::broker
