// test/sim/fleet/sim_control.hpp
//
// SimControl runs the real routes of the API on a simulated node, in virtual time. It stands where
// NodeControl stands in narud: work for a shard waits for that shard's turn, and a request for
// another node is delayed or lost.
//
// One for each run of a node. The node must be destroyed first, since its mail holds coroutines.
#pragma once

#include <boost/asio/io_context.hpp>
#include <map>

#include "broker/calls/control.hpp"
#include "broker/net/http/request_clock.hpp"
#include "broker/services/campaigns/campaign_runner.hpp"
#include "broker/services/set/service_set.hpp"
#include "storage/base/rng.hpp"

namespace naru::test {

class Server;
class SimNode;

class SimControl final : public broker::Control,
                         private broker::LaneControl,
                         private broker::RequestClock {
 public:
  template <class T>
  using Awaitable = broker::awaitable<T>;
  // Gets nothing if the node stopped before it answered.
  using OnResponse = std::function<void(std::optional<broker::HttpResponse>)>;

  SimControl(Server& server, Rng rng) : server_(server), rng_(rng) {}

  void request(broker::HttpRequest request, OnResponse done);
  // Runs work of the node itself, such as a survey of the lanes.
  void spawn(Awaitable<void> work);
  // Starts a round of the campaigns, if the last one has ended and its pause is over.
  void run_campaigns();
  // As Control::commit(), for a caller that is not a coroutine.
  void post_commit(std::uint16_t shard, std::function<bool(broker::ShardCore&, std::uint64_t)> f,
                   std::function<void(bool is_committed)> done);
  // Resumes the coroutines whose wait has ended.
  void poll();
  void fail_requests();
  bool is_busy() const { return !requests_.empty() || !commits_.empty() || spawned_ != 0; }

  std::vector<broker::MemberFacts> members() const override;
  broker::LaneControl* lanes() override;
  std::uint16_t shards() const override;
  std::uint16_t shard_of(BytesView key) const override;
  std::uint16_t leader_of(cluster::LaneId lane) const override;
  Awaitable<std::optional<broker::HttpResponse>> pass_on(std::uint16_t member,
                                                         broker::HttpRequest request) override;
  Awaitable<void> run(std::uint16_t shard, std::function<void(broker::ShardCore&)> f) override;
  Awaitable<bool> commit(std::uint16_t shard,
                         std::function<bool(broker::ShardCore&, std::uint64_t)> f) override;
  Awaitable<void> read(std::function<void(const storage::KvStore&)> f) override;
  bool pause_sink(std::string_view name, bool is_paused) override;
  broker::NodeFacts facts() const override;
  Awaitable<broker::StoreFacts> store_facts() override;
  Awaitable<Result<broker::BackupTold>> backup(std::string directory) override;
  Awaitable<broker::ReloadOutcome> reload() override;
  void accept_clock() override;
  bool has_synchronized_clock() const override;
  WallMillis wall() const override;
  StoreMillis store_now() const override;
  // Returns nothing for a single node.
  std::optional<broker::ReplicationStatus> replication() const override;

 private:
  using Finish = std::function<void(bool)>;

  void move(std::vector<std::uint16_t> lanes, std::uint16_t to) override;
  void drain(bool begins) override;
  broker::MovingFacts moving() const override;
  Instant now() const override;
  Awaitable<void> sleep(Duration time) override;

  SimNode& node() const;
  broker::Handler handler();
  Awaitable<void> do_campaign_round();
  Awaitable<bool> wait_for(std::function<void(Finish)> begin);
  Duration latency() { return Duration{static_cast<std::int64_t>(rng_.below(3'000))}; }

  Server& server_;
  Rng rng_;
  boost::asio::io_context context_{1};  // It outlives the coroutines in the following members.
  broker::CampaignRunner campaigns_{context_, *this};
  const broker::ServiceSet services_{.campaigns = &campaigns_};
  Instant campaign_round_at_;
  std::multimap<Instant, Finish> sleepers_;
  std::map<std::uint64_t, Finish> commits_;  // By the number of their request to a shard.
  std::map<std::uint64_t, OnResponse> requests_;
  std::uint64_t last_number_ = 0;
  std::size_t spawned_ = 0;
};

}  // namespace naru::test
