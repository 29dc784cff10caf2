// broker/app/cluster/node_replication.hpp
//
// NodeReplication gives a ReplicationDriver its threads, its timer and the committer. It also sends
// clients to other nodes while this node is drained, is in the minority of a partition, or is a
// witness.
//
//   recovery(), on the starting thread --> use() --> start(), on the cluster's thread --> stop()
//
// Owned by ClusterMembership. The store and the shards must outlive it.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/thread_pool.hpp>
#include <memory>
#include <mutex>
#include <optional>

#include "broker/app/cluster/lane_carrier.hpp"
#include "broker/app/cluster/replication_events.hpp"
#include "broker/app/cluster/transition_watch.hpp"
#include "broker/calls/disconnect_pace.hpp"
#include "broker/calls/lane_control.hpp"
#include "broker/peers/replication_driver.hpp"

namespace naru::broker {

class NodeReplication final : public ReplicationDriver, public LaneControl {
 public:
  NodeReplication(boost::asio::io_context& context, const ReplicationSettings& settings,
                  NodeStore& store, RouteTable& routes, const Shards& shards);

  // ---- on the starting thread
  // `on_written` is called on the committer's thread after each write, and `on_applied` on the
  // cluster's thread when shards have been sent commits.
  void use(storage::Committer& committer, LaneCarrier& carrier,
           std::function<void(const std::vector<storage::CommitOutcome>&)> on_written,
           std::function<void()> on_applied);
  // REQUIRES: the cluster's thread has ended.
  void stop();

  // ---- on the cluster's thread
  // `listen` opens or closes the listeners for clients.
  void start(PeerCore& peers, const cluster::Directory& directory,
             std::function<void(bool accepts)> listen);
  // Call before each tick.
  void set_room(DiskRoom room);

  // ---- on any thread
  // Each calls `then` on the cluster's thread.
  void ask_journal_need(std::function<void(LaneShard::JournalNeed)> then);
  void purge_logs(std::function<void()> then);
  // A damaged copy of a lane is erased and refilled, once another node leads it.
  void set_damaged(LaneId lane, bool is_damaged);
  // While it is set, this node leads only the lanes that no other node can.
  void set_unfit(bool is_unfit) { is_unfit_ = is_unfit; }
  // Readers of streams must use this in place of the store.
  const storage::KvStore& reader() const { return *writing_.reader; }
  // Returns 0 while the lane has no leader.
  MemberNumber leader_of(LaneId lane) const;
  // Returns true while this node rejects clients because of a partition or a broken link.
  bool is_isolated() const;

  void move(std::vector<std::uint16_t> lanes, std::uint16_t to) override;
  void drain(bool begins) override;
  void pace_drain(std::uint32_t rate) override;
  void retire() override;
  void restart_stuck_lanes() override;
  MovingFacts moving() const override;
  std::optional<ReplicationStatus> replication() const override;

 private:
  struct Writing {
    storage::Committer* committer = nullptr;
    std::size_t source = 0;
    std::function<void()> on_applied;
    std::unique_ptr<ReplicaReader> rows;
    std::unique_ptr<ErasingStore> reader;
    std::unique_ptr<boost::asio::steady_timer> release;
    std::unique_ptr<boost::asio::thread_pool> workers;  // One thread for each shard.
  };
  struct Clients {
    LaneCarrier* carrier = nullptr;
    std::function<void(bool accepts)> listen;
    bool are_accepted = true;
    std::optional<Instant> minority_since;  // Empty while this node reaches a majority.
  };
  // For other threads.
  struct Shared {
    ReplicationStatus status;
    std::vector<MemberNumber> leaders = std::vector<MemberNumber>(cluster::lane_count);
    bool is_isolated = false;
    std::size_t connections = 0;
    std::optional<DisconnectPace> drain_pace;
    std::size_t requests = 0;  // Of operators, not yet reflected in `status`.
  };

  Instant now() const override { return clock_.now(); }
  void submit(std::vector<storage::CommitUnit> units, bool resumes) override;
  void run_in_background(std::function<void()> work, std::function<void()> then) override;
  void run_in_parallel(std::size_t count, std::function<void(std::size_t)> work,
                       std::function<void()> then) override;
  void use_leaders(const std::vector<MemberNumber>& leaders, bool is_paused,
                   std::function<void()> done) override;
  void fail(const Error& error) override;
  void post_to_cluster(std::function<void()> work) override;
  void post_to_shard(std::size_t shard, std::function<void(ShardCore&)> work) override;
  void release_write_after(Duration delay) override;
  void on_tick(bool is_active) override;
  void on_applied() override { writing_.on_applied(); }

  void obey(std::function<void(Controller&)> request);
  void follow_status();
  void steer_clients(const ReplicationStatus& status);

  boost::asio::io_context& context_;
  NodeStore& store_;
  const Shards& shards_;
  SystemClock clock_;
  Writing writing_;
  Clients clients_;
  ReplicationEvents events_;
  TransitionWatch transitions_;
  std::atomic<bool> is_unfit_{false};
  mutable std::mutex mutex_;
  Shared shared_;  // Guarded by mutex_.
  boost::asio::thread_pool background_{1};
};

}  // namespace naru::broker
