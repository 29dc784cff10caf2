// broker/peers/replication_driver.hpp
//
// ReplicationDriver runs a node's Replication on the cluster's thread. It connects that core to
// PeerCore and to the shards, and pumps it after each group of inputs. A subclass adds the threads,
// the timer and the disk.
//
//   recovery(), on the starting thread --> PeerCore::serve() --> start()
//
// No IO. Used on the cluster's thread, except for propose() and post().
#pragma once

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "broker/peers/frame_links.hpp"
#include "broker/peers/peer_core.hpp"
#include "broker/replication/replication.hpp"

namespace naru::broker {

class ShardCore;

class ReplicationDriver : public ReplicationHost {
 public:
  // The horizon and the routes must outlive it.
  ReplicationDriver(const ReplicationSettings& settings, storage::Horizon& horizon,
                    RouteTable& routes);

  // REQUIRES: start() has not been called.
  ReplicaRecovery& recovery() { return *recovery_; }
  void start(PeerCore& peers, const storage::KvStore& store, const cluster::Directory& directory,
             Rng rng);

  // Returns the core for an input. Its output follows after the inputs that are already posted.
  Replication& core();
  bool is_pump_posted() const { return is_pump_posted_; }
  // On any thread. REQUIRES: `proposals` is not empty.
  void propose(std::vector<LaneProposal> proposals);

  // ---- from PeerCore
  void tick();
  void close_frames(MemberNumber peer);
  // Returns false if the piece is malformed.
  bool on_piece(MemberNumber from, BytesView piece);
  void on_acknowledged();

 protected:
  // On any thread. Runs `work` on the cluster's thread, and pumps the core afterwards.
  template <class Work>
  void post(Work work) {
    post_to_cluster([this, work = std::move(work)]() mutable {
      core();
      work();
    });
  }
  // Returns the core without posting a pump: for questions, and within post().
  Replication& replicas() const { return *core_; }
  void release_write();

  // ---- what the subclass provides
  // On any thread. See PeerCoreHost::post().
  virtual void post_to_cluster(std::function<void()> work) = 0;
  virtual void post_to_shard(std::size_t shard, std::function<void(ShardCore&)> work) = 0;
  // Calls release_write() after `delay`, in place of an earlier call that is still pending.
  virtual void release_write_after(Duration delay) = 0;
  // `is_active` is the result of Replication::tick().
  virtual void on_tick(bool /*is_active*/) {}
  // On any thread. The shards have got commits or lanes, so streams may have new records.
  virtual void on_applied() {}

  // ---- ReplicationHost
  StoreMillis store_now() const override { return peers_->store_now(); }
  WallMillis wall() const override { return peers_->host().wall(); }
  void send_frame(MemberNumber to, Bytes frame) override { frames_->send(to, frame); }
  void send_urgent_frame(MemberNumber to, Bytes frame) override { frames_->send_urgent(to, frame); }
  bool has_room(MemberNumber to) override { return frames_->has_room(to); }
  void send_mail(MemberNumber to, Bytes mail) override {
    peers_->send_in_order(to, std::move(mail));
  }
  void prepare_lane(std::shared_ptr<LoadedLane> lane) override;
  void discard_lane(LaneId lane) override;
  void report_commits(std::vector<LaneCommit> commits) override;
  void use_leaders(const std::vector<MemberNumber>& leaders, bool is_paused,
                   std::function<void()> done) override;
  void use_directory(const cluster::Directory& directory) override;

 private:
  void hold_write(bool is_on_beat);
  std::size_t shard_of(LaneId lane) const { return lane % peers_->shard_count(); }

  std::unique_ptr<ReplicaRecovery> recovery_;  // Until start().
  PeerCore* peers_ = nullptr;
  std::unique_ptr<Replication> core_;
  std::unique_ptr<FrameLinks> frames_;
  bool is_pump_posted_ = false;
  // Set for a moment after a beat, so that one sync covers the entries of all leaders.
  bool is_write_held_ = false;
};

}  // namespace naru::broker
