// broker/app/cluster/node_cluster.hpp
//
// NodeCluster is a node's part in its cluster: it finds the others, founds a cluster with them or
// joins theirs, and carries hops, news of routes and requests to the HTTP interface between them.
// Before it belongs to one it answers at the API's socket itself
// (broker/api/cluster/waiting_api.hpp).
//
// Edge. A thread of its own; send(), ask() and members() on any thread. Made and destroyed by Node.
// Bounded by PeerTraffic.
//
//   start() --belongs to a cluster--> wait_until_member() --shards are there--> serve()
//
// Order: what is sent to one shard of a peer arrives in order, behind the news of all routes that
// were there before it. A peer that was lost is greeted anew, and gets everything again.
#pragma once

#include <atomic>
#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <thread>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/steady_timer.hpp>
#include <csignal>

#include "broker/api/call/member_facts.hpp"
#include "broker/app/cluster/cluster_file.hpp"
#include "broker/app/cluster/cluster_finder.hpp"
#include "broker/app/cluster/cluster_host.hpp"
#include "broker/app/cluster/cluster_moves.hpp"
#include "broker/app/cluster/node_calls.hpp"
#include "broker/app/cluster/peer_traffic.hpp"
#include "broker/app/store/node_clock.hpp"
#include "broker/net/http/http_server.hpp"
#include "broker/session/peer/peer_liveness.hpp"
#include "broker/session/peer/route_sync.hpp"
#include "broker/shard/loop/shared_routes.hpp"
#include "cluster/lanes/founding.hpp"
#include "cluster/net/gossip_socket.hpp"
#include "cluster/net/peers.hpp"

namespace naru::broker {

class NodeReplication;

// A node sends itself this signal to be started again within its process.
inline int restart_signal() { return SIGRTMIN + 1; }

inline constexpr BytesView given_up_remedy =
    "to join again, move its data directory aside and start it; keep that directory, which may "
    "hold the last copy of some data";

class NodeCluster final : public cluster::PeersHost, private LivenessHost {
 public:
  struct Places {
    std::string directory, api_socket;
  };
  NodeCluster(const ClusterConfig& config, Places places, NodeClock& clock, SharedRoutes& routes);
  ~NodeCluster() override;

  // `data` is the format version of the store's sessions and streams, if it has any. Such a node
  // joins no cluster unless it is a member already.
  Result<void> start(std::uint64_t node, std::optional<FormatVersion> data, bool is_rolled_back);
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

  void send(Place place, std::uint32_t losses, std::vector<Hop>& hops, StoreMillis now);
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
  void peer_acknowledged(const cluster::NodeId&) override;
  void link_reset(const cluster::NodeId& node) override;

 private:
  Result<void> listen();
  void begin();
  Result<std::string> found_alone();
  void make_peers();
  void join(const cluster::ClusterId& cluster);
  void tell_seeds();
  void on_gossip();
  void follow_members();
  void carry_out();
  void on_directory(const cluster::Directory& directory);
  void on_directory_applied(const cluster::Directory& directory, bool gains, bool inherits);
  void on_replicated_directory(const cluster::Directory& directory);
  void forget_removed(const cluster::Directory& directory);
  void on_mail(const cluster::NodeId& node, MemberNumber peer, NodeMail& mail, std::size_t bytes);
  const cluster::NodeId& node_of(MemberNumber member) const;
  void tell_what_is_wanted();
  void send_route_table(MemberNumber peer, MemberNumber of);
  void send_route_step();
  void forget_routes();
  void use_view(std::function<void()> done = [] {});
  void put(MemberNumber to, Bytes mail);
  void flush();
  void put_far(const cluster::NodeId& node, mail::Hops&& mail, std::size_t bytes);
  void on_time();
  void follow_traffic(Instant now);
  void watch_strangers(Instant now);
  void probe_clocks();
  void on_clock_probe(const cluster::NodeId& node, BytesView probe);
  void look_around();
  void ask_for_unheard(Instant now);
  void note_facts();
  void hear_call(const cluster::NodeId& node, BytesView message);
  PeerStates& states() { return liveness_.states(); }
  bool is_linked(const cluster::NodeId& node) const { return liveness_.linked().contains(node); }

  // LivenessHost.
  Instant now() const override { return clock_.now(); }
  const cluster::DirectoryMember* member(const cluster::NodeId& node) const override;
  bool hangs(const cluster::NodeId& node) const override;
  Instant leased_until(const cluster::NodeId& node) const override {
    return peers_->leased_until(node);
  }
  Instant peer_leased_until(const cluster::NodeId& node) const override {
    return peers_->peer_leased_until(node);
  }
  void lend(const cluster::NodeId& node, bool lends) override { peers_->lend(node, lends); }
  void give_up_links(const cluster::NodeId& node) override { peers_->give_up(node); }
  void send_greeting(const cluster::NodeId& node) override;
  void update_view() override { use_view(); }
  bool has_pending_view() const override { return views_open_ != 0; }
  void set_good_until(Instant until) override { routes_.set_good_until(until); }
  void on_greeted(MemberNumber peer) override;
  void on_lost(const cluster::DirectoryMember& peer) override;
  void on_absent(const cluster::DirectoryMember& peer, Absence why) override;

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
  std::unique_ptr<HttpServer> door_;    // While it belongs to no cluster.
  // Set if it has data from before the cluster. Then it joins nobody: most would be out of reach.
  std::optional<FormatVersion> own_data_;
  bool may_found_ = true;  // False if its cluster has the data of a store that it has lost.
  std::string awaited_;
  std::optional<cluster::GossipSocket> gossip_;
  std::unique_ptr<cluster::Peers> peers_;
  std::unique_ptr<cluster::Founding> founding_;
  std::set<cluster::NodeId> control_linked_;  // Peers with an open control link.
  PeerLiveness liveness_{*this};
  // Its sending calls need mutex_.
  RouteSync<SharedRoutes> sync_{routes_,
                                [this](MemberNumber to, Bytes mail) { put(to, std::move(mail)); }};
  PeerTraffic traffic_;
  std::vector<cluster::NodeId> slow_;  // As our shards know.
  NodeCalls calls_;
  ClusterHost* host_ = nullptr;
  std::uint16_t shards_ = 0;
  // One of the two is set once the node serves, by the feature level at its start.
  std::unique_ptr<ClusterMoves> moves_;
  NodeReplication* replication_ = nullptr;
  bool facts_changed_ = true;  // Since note_facts().
  struct Deadlines {
    Instant look, health, leave = Instant::never();
  } due_;
  // Of several threads.
  std::atomic<bool> stopping_ = false;
  std::atomic<int> views_open_ = 0;  // That not every shard has taken over yet.
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::optional<cluster::Directory> joined_;
  std::vector<std::pair<MemberNumber, Bytes>> outbox_;
  std::map<MemberNumber, std::uint32_t> losses_;  // As ClusterView has them.
  std::vector<MemberFacts> facts_;
  std::thread thread_;
};

}  // namespace naru::broker
