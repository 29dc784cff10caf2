// broker/app/cluster/node_replication.hpp
//
// NodeReplication runs a node's Replication on the cluster's thread, and connects it to the links,
// the committer and the shards. It also sends clients to other nodes while this node is drained, is
// in the minority of a partition, or is a witness.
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

#include "broker/api/call/disconnect_pace.hpp"
#include "broker/api/call/lane_control.hpp"
#include "broker/app/cluster/frame_links.hpp"
#include "broker/app/cluster/lane_carrier.hpp"
#include "broker/app/cluster/replication_events.hpp"
#include "broker/app/cluster/transition_watch.hpp"
#include "broker/replication/replication.hpp"

namespace naru::broker {

class NodeReplication final : public ReplicationHost, public LaneControl {
 public:
  // What it needs of the cluster. All are called on the cluster's thread.
  struct Cluster {
    FrameLinks::Link frames;
    std::function<void(MemberNumber, Bytes mail)> send_mail;
    std::function<void(const std::vector<MemberNumber>&, bool is_paused,
                       std::function<void()> done)>
        use_leaders;
    std::function<void(const cluster::Directory&)> adopt;
    std::function<StoreMillis()> store_now;
    std::function<WallMillis()> wall;
    std::function<void(bool accepts)> listen;
  };

  NodeReplication(boost::asio::io_context& context, const ReplicationSettings& settings,
                  NodeStore& store, RouteTable& routes, const Shards& shards);

  // ---- on the starting thread
  ReplicaRecovery& recovery() { return *recovery_; }
  // `on_written` is called on the committer's thread after each write, and `on_applied` on the
  // cluster's thread when shards have been sent commits.
  void use(storage::Committer& committer, LaneCarrier& carrier,
           std::function<void(const std::vector<storage::CommitOutcome>&)> on_written,
           std::function<void()> on_applied);
  // REQUIRES: the cluster's thread has ended.
  void stop();

  // ---- on the cluster's thread
  void start(Cluster cluster, const cluster::Directory& directory);
  // Gives the core an input. Its output follows when the inputs that are waiting have been given.
  Replication& core();
  void tick(DiskRoom room);
  void close_frames(MemberNumber peer);
  // Returns false if it is malformed.
  bool on_piece(MemberNumber from, BytesView piece);
  void on_acknowledged();

  // ---- on any thread
  void propose(std::vector<LaneProposal> proposals);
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
    // Set for a moment after a beat, so that one sync covers the entries of all leaders.
    bool is_held = false;
    std::unique_ptr<boost::asio::steady_timer> release;
    std::unique_ptr<boost::asio::thread_pool> workers;  // One thread for each shard.
  };
  struct Clients {
    LaneCarrier* carrier = nullptr;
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
  StoreMillis store_now() const override { return cluster_.store_now(); }
  WallMillis wall() const override { return cluster_.wall(); }
  void send_frame(MemberNumber to, Bytes frame) override { frames_->send(to, frame); }
  void send_urgent_frame(MemberNumber to, Bytes frame) override { frames_->send_urgent(to, frame); }
  bool has_room(MemberNumber to) override { return frames_->has_room(to); }
  void send_mail(MemberNumber to, Bytes mail) override { cluster_.send_mail(to, std::move(mail)); }
  void submit(std::vector<storage::CommitUnit> units, bool resumes) override;
  void run_in_background(std::function<void()> work, std::function<void()> then) override;
  void run_in_parallel(std::size_t count, std::function<void(std::size_t)> work,
                       std::function<void()> then) override;
  void prepare_lane(std::shared_ptr<LoadedLane> lane) override;
  void discard_lane(LaneId lane) override;
  void report_commits(std::vector<LaneCommit> commits) override;
  void use_leaders(const std::vector<MemberNumber>& leaders, bool is_paused,
                   std::function<void()> done) override;
  void use_directory(const cluster::Directory& directory) override;
  void fail(const Error& error) override;

  // Runs the work on the cluster's thread, and pumps the core afterwards.
  void post(std::function<void()> work);
  void obey(std::function<void(Controller&)> request);
  void hold_write(bool is_on_beat);
  void follow_status();
  void steer_clients(const ReplicationStatus& status);

  boost::asio::io_context& context_;
  NodeStore& store_;
  const Shards& shards_;
  SystemClock clock_;
  Cluster cluster_;
  Writing writing_;
  Clients clients_;
  ReplicationEvents events_;
  TransitionWatch transitions_;
  std::unique_ptr<ReplicaRecovery> recovery_;  // Until start().
  std::unique_ptr<Replication> core_;
  std::unique_ptr<FrameLinks> frames_;
  bool is_pump_posted_ = false;
  std::atomic<bool> is_unfit_{false};
  mutable std::mutex mutex_;
  Shared shared_;  // Guarded by mutex_.
  boost::asio::thread_pool background_{1};
};

}  // namespace naru::broker
