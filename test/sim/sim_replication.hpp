// test/sim/sim_replication.hpp
//
// SimReplication is to a simulated node what broker/app/cluster/node_replication.hpp is to a real
// one. Frames and background work are delayed at random, as on their own link and thread.
//
// No IO. Owned by SimNode; what it works on must outlive it.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>

#include "broker/replication/replication.hpp"
#include "broker/shard/shard_core.hpp"
#include "test/sim/model_committer.hpp"

namespace naru::test {

class SimReplication final : public broker::ReplicationHost {
 public:
  using MemberNumber = broker::MemberNumber;

  struct Node {
    std::function<Instant()> now;
    std::function<StoreMillis()> store_now;
    std::function<WallMillis()> wall;
    std::function<void(MemberNumber, Bytes mail)> send;
    std::function<void(std::vector<storage::CommitUnit>, bool resumes)> submit;
    std::function<void(broker::LaneId, std::function<void(broker::ShardCore&)>)> post;
    std::function<void(const std::vector<MemberNumber>&, bool is_paused,
                       std::function<void()> done)>
        use_leaders;
    std::function<void(const cluster::Directory&)> adopt;
  };

  SimReplication(Node node, const broker::ReplicationSettings& settings, storage::Horizon& horizon,
                 broker::RouteTable& routes, Rng rng);

  broker::ReplicaRecovery& recovery() { return *recovery_; }
  void start(const storage::KvStore& disk, const cluster::Directory& directory);
  broker::Replication& core() { return *core_; }
  void meet(MemberNumber peer);
  void lose(MemberNumber peer);
  // Runs the delayed work that is due, and the core's tick and pump.
  void step();
  std::size_t take_leader_changes() { return std::exchange(leader_changes_, 0); }
  // Returns true if it has read or loaded a part of a snapshot that recently.
  bool has_copied_within(Duration time) const { return copied_at_ + time > now(); }
  std::size_t frames_sent() const { return frames_sent_; }  // Without the urgent ones.
  bool is_idle() const { return later_.empty() && core_->is_idle(); }

 private:
  Instant now() const override { return node_.now(); }
  StoreMillis store_now() const override { return node_.store_now(); }
  WallMillis wall() const override { return node_.wall(); }
  void send_frame(MemberNumber to, Bytes frame) override;
  void send_urgent_frame(MemberNumber to, Bytes frame) override;
  bool has_room(MemberNumber) override { return !rng_.chance(0.05); }
  void send_mail(MemberNumber to, Bytes mail) override { node_.send(to, std::move(mail)); }
  void submit(std::vector<storage::CommitUnit> units, bool resumes) override {
    node_.submit(std::move(units), resumes);
  }
  void run_in_background(std::function<void()> work, std::function<void()> then) override;
  void run_in_parallel(std::size_t count, std::function<void(std::size_t)> work,
                       std::function<void()> then) override;
  void prepare_lane(std::shared_ptr<broker::LoadedLane> lane) override;
  void discard_lane(broker::LaneId lane) override;
  void report_commits(std::vector<broker::LaneCommit> commits) override;
  void use_leaders(const std::vector<MemberNumber>& leaders, bool is_paused,
                   std::function<void()> done) override;
  void use_directory(const cluster::Directory& directory) override;
  void fail(const Error& error) override;

  Node node_;
  Rng rng_;
  std::unique_ptr<broker::ReplicaRecovery> recovery_;
  std::unique_ptr<broker::Replication> core_;
  std::map<MemberNumber, std::deque<Bytes>> frames_;  // By linked peer.
  std::deque<std::function<void()>> later_;
  Instant tick_at_;
  std::vector<MemberNumber> leaders_;
  std::size_t leader_changes_ = 0;
  std::size_t frames_sent_ = 0;
  Instant copied_at_;
};

}  // namespace naru::test
