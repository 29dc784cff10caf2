// test/sim/sim_replica_io.hpp
//
// SimReplicaIo models the threads, the timer and the committer of a simulated node's
// ReplicationDriver, and counts what the checkers ask for. Work for other threads is delayed at
// random.
//
// No IO. Owned by SimNode; what it works on must outlive it.
#pragma once

#include <deque>
#include <functional>
#include <utility>
#include <vector>

#include "broker/peers/replication_driver.hpp"
#include "storage/base/check.hpp"
#include "test/sim/sim_peer_io.hpp"

namespace naru::test {

class SimReplicaIo final : public broker::ReplicationDriver {
 public:
  struct Node {
    SimPeerIo& peers;
    std::vector<SimMail>& boxes;
    std::function<Instant()> now;
    std::function<void(std::vector<storage::CommitUnit>, bool resumes)> submit;
    const std::function<void()>& on_applied;  // May be empty.
  };

  SimReplicaIo(Node node, const broker::ReplicationSettings& settings, storage::Horizon& horizon,
               broker::RouteTable& routes, Rng rng)
      : ReplicationDriver(settings, horizon, routes), node_(std::move(node)), rng_(rng) {}

  // Runs the other threads' work that is due, and the timer.
  void step() {
    while (!later_.empty() && rng_.chance(0.7)) {
      const std::function<void()> next = std::move(later_.front());
      later_.pop_front();
      next();
    }
    if (now() < release_at_) return;
    release_at_ = Instant::never();
    release_write();
  }
  std::size_t take_leader_changes() { return std::exchange(leader_changes_, 0); }
  // Returns true if it has read or loaded a part of a snapshot that recently.
  bool has_copied_within(Duration time) const { return copied_at_ + time > now(); }
  std::size_t frames_sent() const { return frames_sent_; }  // Without the urgent ones.
  bool is_idle() const {
    return later_.empty() && release_at_ == Instant::never() && replicas().is_idle();
  }

 private:
  Instant now() const override { return node_.now(); }
  void post_to_cluster(std::function<void()> work) override { node_.peers.post(std::move(work)); }
  void post_to_shard(std::size_t shard, std::function<void(broker::ShardCore&)> work) override {
    node_.boxes[shard].posted.push_back(std::move(work));
  }
  void release_write_after(Duration delay) override { release_at_ = now() + delay; }
  void submit(std::vector<storage::CommitUnit> units, bool resumes) override {
    node_.submit(std::move(units), resumes);
  }
  void run_in_background(std::function<void()> work, std::function<void()> then) override {
    copied_at_ = now();
    later_.push_back(std::move(work));
    later_.emplace_back([this, then = std::move(then)] { post(then); });
  }
  void run_in_parallel(std::size_t count, std::function<void(std::size_t)> work,
                       std::function<void()> then) override {
    later_.emplace_back([this, count, work = std::move(work), then = std::move(then)] {
      for (std::size_t job = count; job != 0; --job) work(job - 1);
      post(then);
    });
  }
  void on_applied() override {
    if (node_.on_applied) node_.on_applied();
  }
  void fail(const Error& error) override { check_failed(error.text.c_str(), __FILE__, __LINE__); }

  void send_frame(broker::MemberNumber to, Bytes frame) override {
    ++frames_sent_;
    ReplicationDriver::send_frame(to, std::move(frame));
  }
  void use_leaders(const std::vector<broker::MemberNumber>& leaders, bool is_paused,
                   std::function<void()> done) override {
    if (std::exchange(leaders_, leaders) != leaders) ++leader_changes_;
    ReplicationDriver::use_leaders(leaders, is_paused, std::move(done));
  }

  const Node node_;
  Rng rng_;
  std::deque<std::function<void()>> later_;
  Instant release_at_ = Instant::never();
  std::vector<broker::MemberNumber> leaders_;
  std::size_t leader_changes_ = 0;
  std::size_t frames_sent_ = 0;
  Instant copied_at_;
};

}  // namespace naru::test
