// broker/app/node/shard_services.hpp
//
// ShardServices is the node as its shards see it: other shards and nodes, the store, access checks
// and connection limits.
//
// Called by all shards at once, each on its own thread. Owned by Node.
#pragma once

#include <functional>
#include <utility>

#include "broker/app/access/access_checks.hpp"
#include "broker/app/access/connection_door.hpp"
#include "broker/app/membership/cluster_membership.hpp"
#include "broker/app/store/node_clock.hpp"
#include "broker/app/store/store_threads.hpp"
#include "broker/services/services.hpp"

namespace naru::broker {

class ShardServices final : public ShardHost {
 public:
  ShardServices(const NodeClock& clock, NodeStore& store, const StoreThreads& threads,
                const Shards& shards, const ClusterMembership& membership, AccessChecks& access,
                ConnectionDoor& limiter, Services& services, std::function<void(Instant)> on_turn)
      : clock_(clock),
        store_(store),
        threads_(threads),
        shards_(shards),
        membership_(membership),
        access_(access),
        limiter_(limiter),
        services_(services),
        on_turn_(std::move(on_turn)),
        pressure_([&shards] { std::ranges::for_each(shards, &Shard::give_turn); }) {}

  Instant now() const override { return clock_.now(); }
  StoreMillis store_now() const override { return clock_.store_now(); }
  WallMillis wall() const override { return clock_.wall(); }
  NodePressure& pressure() override { return pressure_; }
  void on_turn(Instant now) override { on_turn_(now); }

  void deliver(Place place, std::uint32_t losses, std::vector<Hop>& hops) override;
  void hand_over(std::uint16_t shard, Handed handed) override {
    shards_[shard]->put_handed(std::move(handed));
  }

  void submit(std::uint16_t shard, std::vector<storage::CommitUnit>&& units) override {
    threads_.committer->submit(shard, std::move(units));
  }
  void propose(std::vector<LaneProposal> proposals) override {
    membership_.replication->propose(std::move(proposals));
  }
  void resume_commits(std::uint16_t shard) override { threads_.committer->resume(shard); }
  void change_horizon(const std::vector<HorizonChange>& changes) override;
  bool read_cached(Fetched& fetched) override;
  void read_later(std::uint16_t shard, Fetch fetch) override;

  void judge_later(std::uint16_t shard, Application application) override {
    access_.authenticate(shard, std::move(application));
  }
  void ask_right(std::uint16_t shard, RightQuestion question) override {
    access_.authorize(shard, question);
  }
  void on_denials(const std::vector<Denial>& denials) override {
    access_.denied_users().add(denials, now());
  }
  void provision(std::uint16_t shard, ProvisioningRequest request) override {
    services_.provision(*shards_[shard], std::move(request));
  }
  void send_command(std::uint16_t shard, PublishedCommand command) override {
    services_.send_command(*shards_[shard], std::move(command));
  }

  ConnectionQuota::Refusal admit_connection(int fd, Listener& to, BytesView address) override {
    return limiter_.admit(fd, to, address, now());
  }
  ConnectionQuota::Refusal locate_connection(int fd, BytesView address) override {
    return limiter_.locate(fd, address, now());
  }
  void connection_gone(int fd, Listener& listener) override { limiter_.gone(fd, listener); }
  void channel_failed(const ChannelFailure& failure) override {
    limiter_.log_failure(failure, now());
  }

 private:
  const NodeClock& clock_;
  NodeStore& store_;
  const StoreThreads& threads_;
  const Shards& shards_;
  const ClusterMembership& membership_;
  AccessChecks& access_;
  ConnectionDoor& limiter_;
  Services& services_;
  const std::function<void(Instant)> on_turn_;
  NodePressure pressure_;
};

}  // namespace naru::broker
