// broker/app/cluster/node_cluster.hpp
//
// NodeCluster is a node's part in its cluster: it finds the others, founds a cluster with them or
// joins theirs, and carries requests to the HTTP interface between them. It gives PeerCore its
// thread, its links and its lock.
// Before it belongs to one it answers at the API's socket itself
// (broker/api/cluster/waiting_api.hpp).
//
// Edge. A thread of its own; send(), ask() and members() on any thread. Made and destroyed by Node.
// Bounded by PeerCore.
//
//   start() --belongs to a cluster--> wait_until_member() --shards are there--> serve()
#pragma once

#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/steady_timer.hpp>

#include "broker/app/cluster/cluster_file.hpp"
#include "broker/app/cluster/cluster_finder.hpp"
#include "broker/app/cluster/cluster_host.hpp"
#include "broker/app/cluster/cluster_moves.hpp"
#include "broker/app/cluster/node_calls.hpp"
#include "broker/app/cluster/restart_signal.hpp"
#include "broker/app/store/node_clock.hpp"
#include "broker/calls/member_facts.hpp"
#include "broker/net/http/http_server.hpp"
#include "broker/peers/peer_core.hpp"
#include "broker/shard/loop/shared_routes.hpp"
#include "cluster/lanes/founding.hpp"
#include "cluster/net/gossip_socket.hpp"
#include "cluster/net/peers.hpp"

namespace naru::broker {

class NodeReplication;

inline constexpr BytesView given_up_remedy =
    "to join again, move its data directory aside and start it; keep that directory, which may "
    "hold the last copy of some data";

class NodeCluster final : public cluster::PeersHost, private PeerCoreHost, private PeerLinks {
 public:
  struct Places {
    std::string directory, api_socket;
  };
  NodeCluster(const ClusterConfig& config, Places places, NodeClock& clock, SharedRoutes& routes);
  ~NodeCluster() override;

  struct Start {
    std::uint64_t node = 0;
    // Set if the store has sessions or streams. Such a node joins no cluster unless it is a member.
    bool has_data = false;
    bool is_rolled_back = false;
    FormatVersion format = format_version_min;  // Of a cluster that this node creates.
  };
  Result<void> start(const Start& start);
  // Empty: gives_up() said so, which is asked a few times a second.
  std::optional<cluster::Directory> wait_until_member(const std::function<bool()>& gives_up);
  const cluster::NodeId& self() const { return self_; }
  cluster::move::Kept moving() const;  // Lanes, when the last run ended. Before serve().
  void serve(ClusterHost& host, LaneCarrier& carrier, const ClusterMoves::Start& start);
  void serve(ClusterHost& host, NodeReplication& replication, const ClusterMoves::Start& start);
  LaneControl* lanes() { return moves_.get(); }  // Behind serve(); null if it is replicated.
  boost::asio::io_context& context() { return context_; }
  // Raises the directory to the replicated level. Every node then restarts; see restart_signal().
  void begin_replication();
  // Has an effect only on the node that writes the directory. Both may be called on any thread.
  void raise_format(FormatVersion version, std::vector<MemberNumber> supporters);
  FormatVersion format_version() const;
  void stop();

  void send(Place place, std::uint32_t losses, std::vector<Hop>& hops, StoreMillis now) {
    core_.send(place, losses, hops, now);
  }
  void ask(MemberNumber member, passed::Request request, NodeCalls::Told told);
  std::vector<MemberFacts> members() const;
  // It will not come back. Without replication its lanes begin anew elsewhere. `is_forced` skips
  // the cluster log, which has lost its majority.
  void give_up(MemberNumber member, bool is_forced);
  MemberNumber home_of(LaneId lane) const;
  void set_keys(std::vector<Bytes> keys);

  void peer_opened(const cluster::NodeId& node, cluster::LinkClass kind,
                   std::uint32_t incarnation) override;
  void peer_lost(const cluster::NodeId& node, cluster::LinkClass kind) override;
  void peer_message(const cluster::NodeId& node, cluster::LinkClass kind,
                    BytesView message) override;
  void peer_acknowledged(const cluster::NodeId&) override { core_.on_acknowledged(); }
  void link_reset(const cluster::NodeId& node) override;
  void join_requested(const cluster::JoinRequest& request) override;

 private:
  Result<void> listen();
  void begin();
  Result<std::string> found_alone();
  Error upgrade_without(BytesView number);
  void note_awaited_members();
  void make_peers();
  void join(const cluster::ClusterId& cluster);
  void tell_seeds();
  void on_gossip();
  void follow_members();
  void carry_out();
  void on_directory(const cluster::Directory& directory);
  void stop_as_removed(const cluster::Directory& directory);
  void on_time();
  void watch_strangers(Instant now);
  void look_around();
  void note_facts();
  void hear_call(const cluster::NodeId& node, BytesView message);

  // PeerCoreHost.
  void post(std::function<void()> work) override;
  void lock_outbox() override { mutex_.lock(); }
  void unlock_outbox() override { mutex_.unlock(); }
  const cluster::Directory* directory() const override;
  void on_peer_directory(const cluster::NodeId& node, cluster::Directory directory) override;
  void adopt_directory(const cluster::Directory& committed) override;
  Instant now() const override { return clock_.now(); }
  WallMillis wall() const override { return clock_.wall(); }
  bool is_clock_settled() const override { return clock_.is_settled(); }
  void settle_clock_alone() override { clock_.settle_alone(); }
  Bytes tick_clock() override { return clock_.tick(); }
  Bytes receive_probe(MemberNumber from, BytesView probe) override {
    return clock_.receive(from, probe);
  }
  bool reports_hang(const cluster::NodeId& node) const override;
  void report(const PeerEvent& event) override;

  // PeerLinks.
  bool send_on_link(const cluster::NodeId& node, cluster::LinkClass kind,
                    BytesView message) override {
    return peers_->send(node, kind, message);
  }
  cluster::LinkProgress progress(const cluster::NodeId& node,
                                 cluster::LinkClass kind) const override {
    return peers_->progress(node, kind);
  }
  void hold_data_link(const cluster::NodeId& node, bool is_held) override {
    peers_->hold(node, cluster::LinkClass::data, is_held);
  }
  void refuse_links(const cluster::NodeId& node) override { peers_->refuse(node); }
  void give_up_links(const cluster::NodeId& node) override { peers_->give_up(node); }
  void lend(const cluster::NodeId& node, bool lends) override { peers_->lend(node, lends); }
  Instant leased_until(const cluster::NodeId& node) const override {
    return peers_->leased_until(node);
  }
  Instant peer_leased_until(const cluster::NodeId& node) const override {
    return peers_->peer_leased_until(node);
  }

  const ClusterConfig config_;
  const Places places_;
  SharedRoutes& routes_;
  boost::asio::io_context context_;
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{
      context_.get_executor()};
  boost::asio::steady_timer timer_{context_};
  ClusterFinder finder_{context_, config_};
  NodeClock& clock_;
  Rng rng_;
  std::vector<Bytes> keys_;
  ClusterRow row_;
  cluster::founding::Kept kept_;  // Until founding_ has it.
  cluster::NodeId self_;
  cluster::ClusterId cluster_;
  cluster::Address listens_at_, here_;  // The latter is where the others reach it.
  std::unique_ptr<HttpServer> door_;    // While directory() is null.
  // Set if it has data from before the cluster. Then it joins nobody: most would be out of reach.
  bool own_data_ = false;
  FormatVersion founding_format_ = format_version_min;
  bool may_found_ = true;  // False if its cluster has the data of a store that it has lost.
  std::optional<cluster::GossipSocket> gossip_;
  std::unique_ptr<cluster::Peers> peers_;
  std::unique_ptr<cluster::Founding> founding_;
  PeerRoutesOf<SharedRoutes> peer_routes_{routes_};
  PeerCore core_{*this, *this, peer_routes_, rng_.fork()};
  NodeCalls calls_;
  ClusterHost* host_ = nullptr;
  // One of the two is set once the node serves, by the feature level at its start.
  std::unique_ptr<ClusterMoves> moves_;
  NodeReplication* replication_ = nullptr;
  bool facts_changed_ = true;  // Since note_facts().
  struct Deadlines {
    Instant look, health, leave = Instant::never();
  } due_;
  // Of several threads.
  std::atomic<bool> stopping_ = false;
  mutable std::mutex mutex_;  // Also guards the outbox of core_.
  std::condition_variable changed_;
  std::optional<cluster::Directory> joined_;
  std::string awaited_;  // Why the node waits. Only the cluster's thread changes it.
  std::vector<MemberFacts> facts_;
  std::thread thread_;
};

}  // namespace naru::broker
