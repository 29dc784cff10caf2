// test/sim/sim_peer_io.hpp
//
// SimPeerIo models the IO of a simulated node's PeerCore: the cluster's thread, the links, the
// shards' mailboxes and the file that stores the directory. It decides nothing.
//
// The thread is a queue, which run() empties. PeerNetwork has one link to each peer, so each
// message begins with its class. Bulk messages are delayed at random, so that others overtake them.
//
// No IO. Owned by SimNode; what it works on must outlive it.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "broker/peers/peer_core.hpp"
#include "broker/session/peer/cluster_clock.hpp"
#include "cluster/lanes/founding.hpp"
#include "storage/base/check.hpp"
#include "test/sim/link_ends.hpp"
#include "test/sim/sim_mail.hpp"

namespace naru::test {

class SimPeerIo final : public broker::PeerCoreHost,
                        public broker::PeerShards,
                        private broker::PeerLinks {
 public:
  using MemberNumber = broker::MemberNumber;
  using NodeId = cluster::NodeId;
  using Mail = std::vector<std::pair<MemberNumber, Bytes>>;

  struct Node {
    MemberNumber self = 0;
    cluster::Directory& stored;  // Outlives the process.
    broker::NodeRoutes& routes;
    std::vector<SimMail>& boxes;
    broker::ClusterClock* clock = nullptr;  // Null if the node uses its own clocks.
    std::function<broker::ClockReading()> read_clocks;
    std::function<Instant()> now;
    std::function<WallMillis()> wall;
    std::function<StoreMillis()> store_now;
    FaultSwitch<broker::PlantedFault> planted;
  };
  SimPeerIo(Node node, Rng rng);

  static NodeId id_of(MemberNumber member);
  broker::PeerCore& core() { return core_; }
  Instant now() const override { return node_.now(); }
  StoreMillis store_now() const override { return node_.store_now(); }

  // ---- the thread
  void post(std::function<void()> work) override { posted_.push_back(std::move(work)); }
  void run();
  std::size_t posted() const { return posted_.size(); }

  // ---- the links
  void use_links(LinkEnds& links) { links_ = &links; }
  void open(MemberNumber peer);
  void receive(MemberNumber peer, BytesView message);
  void close(MemberNumber peer);
  Mail take_mail();

  // ---- the directory
  void apply_directory(const cluster::Directory& directory);
  void change_directory(const cluster::Directory& next);
  void adopt_directory(const cluster::Directory& committed) override;

 private:
  void carry_out();

  // PeerCoreHost. The model has one thread, and no log.
  void lock_outbox() override { NARU_CHECK(!std::exchange(is_locked_, true)); }
  void unlock_outbox() override { is_locked_ = false; }
  const cluster::Directory* directory() const override;
  void on_peer_directory(const NodeId& node, cluster::Directory directory) override;
  WallMillis wall() const override { return node_.wall(); }
  bool is_clock_settled() const override;
  void settle_clock_alone() override;
  Bytes tick_clock() override;
  Bytes receive_probe(MemberNumber from, BytesView probe) override;
  bool reports_hang(const NodeId&) const override { return false; }
  void report(const broker::PeerEvent&) override {}

  // PeerShards.
  void use_view(const broker::ClusterView& view, std::function<void()> done) override;
  void put_far(broker::FarMail&& mail, std::function<void()> done) override;

  // PeerLinks.
  static MemberNumber number_of(const NodeId& node) { return node.bytes[0]; }
  bool send_on_link(const NodeId& node, cluster::LinkClass kind, BytesView message) override;
  cluster::LinkProgress progress(const NodeId& node, cluster::LinkClass kind) const override;
  void hold_data_link(const NodeId& node, bool is_held) override {
    links_->hold(number_of(node), is_held);
  }
  void refuse_links(const NodeId& node) override;
  void give_up_links(const NodeId& node) override { links_->give_up(number_of(node)); }
  void lend(const NodeId& node, bool lends) override { links_->lend(number_of(node), lends); }
  Instant leased_until(const NodeId& node) const override {
    return links_->leased_until(number_of(node));
  }
  Instant peer_leased_until(const NodeId& node) const override {
    return links_->peer_leased_until(number_of(node));
  }

  const Node node_;
  Rng rng_;
  LinkEnds ideal_links_;
  LinkEnds* links_ = &ideal_links_;
  cluster::Founding founding_;
  broker::PeerRoutesOf<broker::NodeRoutes> routes_;
  broker::PeerCore core_;
  std::deque<std::function<void()>> posted_;
  Mail outgoing_;
  std::map<MemberNumber, std::vector<Bytes>> delayed_;  // Has an entry for each open link.
  bool is_bulk_full_ = false;                           // Set for one step now and then.
  bool is_locked_ = false;
};

}  // namespace naru::test
