// test/sim/fleet/sim_control.cpp
//
// Lambdas and awaitables get a name before co_await: g++ 12 destroys such temporaries twice.
#include "test/sim/fleet/sim_control.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "broker/api/api.hpp"
#include "test/sim/fleet/world.hpp"

namespace naru::test {

namespace asio = boost::asio;
using broker::awaitable, broker::HttpRequest, broker::HttpResponse, broker::ShardCore;

// NOLINTBEGIN(performance-unnecessary-value-param): coroutines.

SimNode& SimControl::node() const { return *server_.node(); }

// ---- running coroutines ------------------------------------------------------------------------

void SimControl::request(HttpRequest request, OnResponse done) {
  const std::uint64_t number = ++last_number_;
  requests_[number] = std::move(done);
  asio::co_spawn(context_, handler()(std::move(request)),
                 [this, number](const std::exception_ptr& thrown, HttpResponse response) {
                   if (thrown) std::rethrow_exception(thrown);
                   requests_.extract(number).mapped()(std::move(response));
                 });
}

void SimControl::spawn(awaitable<void> work) {
  ++spawned_;
  asio::co_spawn(context_, std::move(work), [this](const std::exception_ptr& thrown) {
    if (thrown) std::rethrow_exception(thrown);
    --spawned_;
  });
}

broker::Handler SimControl::handler() { return broker::make_api(*this, nullptr, services_); }

void SimControl::run_campaigns() {
  if (now() < campaign_round_at_) return;
  campaign_round_at_ = Instant::never();
  spawn(do_campaign_round());
}

awaitable<void> SimControl::do_campaign_round() {
  const Duration pause = co_await campaigns_.do_round();
  campaign_round_at_ = now() + std::min<Duration>(pause, Seconds{1});
}

void SimControl::fail_requests() {
  for (const auto& [number, done] : std::exchange(requests_, {})) done(std::nullopt);
}

void SimControl::poll() {
  for (const broker::Answered& each : node().take_answered()) {
    if (auto waiting = commits_.extract(each.request)) waiting.mapped()(!each.failed);
  }
  while (!sleepers_.empty() && sleepers_.begin()->first <= now())
    sleepers_.extract(sleepers_.begin()).mapped()(true);
  if (requests_.empty() && spawned_ == 0) return;
  set_for_thread(this);
  context_.restart();
  context_.poll();
  set_for_thread(nullptr);
}

awaitable<bool> SimControl::wait_for(std::function<void(Finish)> begin) {
  auto initiate = [this, &begin](auto handler) {
    auto shared = std::make_shared<decltype(handler)>(std::move(handler));
    begin([this, shared](bool value) {
      asio::post(context_, [shared, value] { std::move (*shared)(value); });
    });
  };
  co_return co_await asio::async_initiate<const asio::use_awaitable_t<>, void(bool)>(
      std::move(initiate), asio::use_awaitable);
}

Instant SimControl::now() const { return server_.world.now(); }

awaitable<void> SimControl::sleep(Duration time) {
  auto waiting =
      wait_for([this, time](Finish finish) { sleepers_.emplace(now() + time, std::move(finish)); });
  co_await std::move(waiting);
}

// ---- shards and the store ----------------------------------------------------------------------

std::uint16_t SimControl::shards() const { return node().shards(); }

std::uint16_t SimControl::shard_of(BytesView key) const {
  return static_cast<std::uint16_t>(cluster::lane_of(key) % shards());
}

awaitable<void> SimControl::run(std::uint16_t shard, std::function<void(ShardCore&)> f) {
  auto waiting = wait_for([this, shard, f = std::move(f)](const Finish& finish) {
    node().post(shard, [f, finish](ShardCore& core) {
      f(core);
      finish(true);
    });
  });
  co_await std::move(waiting);
}

void SimControl::post_commit(std::uint16_t shard, std::function<bool(ShardCore&, std::uint64_t)> f,
                             Finish done) {
  const std::uint64_t number = ++last_number_;
  commits_[number] = std::move(done);
  node().post(shard, [f = std::move(f), number](ShardCore& core) {
    if (!f(core, number)) core.output().answered.push_back({number, false});
  });
}

awaitable<bool> SimControl::commit(std::uint16_t shard,
                                   std::function<bool(ShardCore&, std::uint64_t)> f) {
  auto waiting = wait_for(
      [this, shard, f = std::move(f)](Finish finish) { post_commit(shard, f, std::move(finish)); });
  co_return co_await std::move(waiting);
}

awaitable<void> SimControl::read(std::function<void(const storage::KvStore&)> f) {
  co_await sleep(latency());
  f(node().reader());
}

void SimControl::accept_clock() { node().accept_clock(); }

bool SimControl::has_synchronized_clock() const { return node().is_clock_synchronized(); }

WallMillis SimControl::wall() const { return node().wall_time(now()); }

StoreMillis SimControl::store_now() const { return node().store_time(now()); }

broker::NodeFacts SimControl::facts() const { return server_.facts(); }

bool SimControl::pause_sink(std::string_view name, bool is_paused) {
  return std::ranges::any_of(server_.world.parts(), [&](const auto& part) {
    return part->pause_sink(server_, name, is_paused);
  });
}

// A simulated node has no files. No part may call the routes of the next three.
awaitable<broker::StoreFacts> SimControl::store_facts() {
  check_failed("the store's files are not simulated", __FILE__, __LINE__);
}

awaitable<Result<broker::BackupTold>> SimControl::backup(std::string) {
  check_failed("a backup's files are not simulated", __FILE__, __LINE__);
}

awaitable<broker::ReloadOutcome> SimControl::reload() {
  check_failed("the configuration file is not simulated", __FILE__, __LINE__);
}

// ---- other nodes -------------------------------------------------------------------------------

broker::LaneControl* SimControl::lanes() { return server_.options.member != 0 ? this : nullptr; }

void SimControl::move(std::vector<std::uint16_t> lanes, std::uint16_t to) {
  node().replication()->core().controller().move(lanes, to);
}

void SimControl::drain(bool begins) { node().replication()->core().controller().drain(begins); }

broker::MovingFacts SimControl::moving() const {
  return {.failure = {}, .draining = node().replication()->core().controller().is_draining()};
}

std::optional<broker::ReplicationStatus> SimControl::replication() const {
  if (node().replication() == nullptr) return std::nullopt;
  return node().replication()->core().status();
}

std::uint16_t SimControl::leader_of(cluster::LaneId lane) const {
  if (server_.options.member == 0) return 0;
  const broker::MemberNumber leader = node().shard(0).settings().cluster.home_of(lane);
  if (leader == 0) return no_leader;
  return leader == server_.options.member ? broker::MemberNumber{0} : leader;
}

std::vector<broker::MemberFacts> SimControl::members() const {
  const broker::ClusterView& view = node().shard(0).settings().cluster;
  std::vector<broker::MemberFacts> all;
  for (const cluster::DirectoryMember& member : server_.file.directory.members) {
    broker::MemberFacts& facts = all.emplace_back();
    const bool is_self = member.number == server_.options.member;
    facts.number = member.number;
    facts.serving = facts.linked = is_self || view.reaches(member.number);
    facts.state = is_self ? "self" : facts.linked ? "alive" : "dead";
    facts.details.is_paused = is_self && !view.knows_all;
    for (cluster::LaneId lane = 0; lane < cluster::lane_count; ++lane) {
      if (view.home_of(lane) == member.number) facts.lanes.push_back(lane);
    }
  }
  return all;
}

awaitable<std::optional<HttpResponse>> SimControl::pass_on(std::uint16_t member,
                                                           HttpRequest request) {
  co_await sleep(latency());
  const auto is_linked = [this, member] {
    return node().shard(0).settings().cluster.reaches(member);
  };
  struct Answer {
    bool is_over = false;
    std::optional<HttpResponse> response;
  };
  const auto answer = std::make_shared<Answer>();
  Server& peer = server_.world.server_of(member);
  if (!is_linked() || peer.node() == nullptr) co_return std::nullopt;
  HttpRequest passed = broker::make_request(request.method, request.target, request.body);
  passed.passed_on = true;
  peer.api().request(std::move(passed), [answer](std::optional<HttpResponse> response) {
    *answer = {true, std::move(response)};
  });
  while (!answer->is_over && is_linked() && !request.abandoned()) {
    co_await sleep(latency());
  }
  if (!answer->response || !is_linked()) co_return std::nullopt;
  HttpResponse& full = *answer->response;  // Only these fields travel between nodes.
  co_return HttpResponse{full.status, std::move(full.body), std::move(full.allow),
                         std::move(full.type)};
}

// NOLINTEND(performance-unnecessary-value-param)

}  // namespace naru::test
