// broker/app/cluster/node_replication.cpp
#include "broker/app/cluster/node_replication.hpp"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <cstdlib>
#include <random>
#include <utility>

#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

// A link that returns within this time costs no client its connection.
constexpr Seconds minority_grace{2};
constexpr std::size_t disconnects_per_tick = 200;  // On each shard.

}  // namespace

NodeReplication::NodeReplication(boost::asio::io_context& context,
                                 const ReplicationSettings& settings, NodeStore& store,
                                 RouteTable& routes, const Shards& shards)
    : ReplicationDriver(settings, store.horizon, routes),
      context_(context),
      store_(store),
      shards_(shards),
      transitions_(settings.raft.election_timeout) {
  shared_.status.groups.resize(cluster::group_count);
  shared_.status.is_starting = true;
  writing_.release = std::make_unique<boost::asio::steady_timer>(context_);
}

void NodeReplication::use(
    storage::Committer& committer, LaneCarrier& carrier,
    std::function<void(const std::vector<storage::CommitOutcome>&)> on_written,
    std::function<void()> on_applied) {
  writing_.on_applied = std::move(on_applied);
  writing_.rows = std::make_unique<ReplicaReader>(*store_.kv, recovery().context.tails);
  writing_.reader = std::make_unique<ErasingStore>(*writing_.rows, store_.erasures.index);
  writing_.workers = std::make_unique<boost::asio::thread_pool>(shards_.size());
  clients_.carrier = &carrier;
  writing_.committer = &committer;
  writing_.source = committer.add_source(
      [this, on_written = std::move(on_written)](std::vector<storage::CommitOutcome>&& outcomes) {
        on_written(outcomes);
        post([this, written = std::move(outcomes)] { replicas().on_outcomes(written); });
      });
}

void NodeReplication::stop() {
  background_.join();
  if (writing_.workers) writing_.workers->join();
}

void NodeReplication::start(PeerCore& peers, const cluster::Directory& directory,
                            std::function<void(bool accepts)> listen) {
  clients_.listen = std::move(listen);
  std::random_device device;
  const Rng rng{std::uint64_t{device()} << 32 | device()};
  ReplicationDriver::start(peers, *store_.kv, directory, rng);
}

// ---- inputs ------------------------------------------------------------------------------------

void NodeReplication::set_room(DiskRoom room) {
  replicas().set_shortage(is_unfit_ || !room.ledger ? 3
                          : !room.sessions          ? 2
                          : !room.streams           ? 1
                                                    : 0);
}

void NodeReplication::ask_journal_need(std::function<void(LaneShard::JournalNeed)> then) {
  post([this, then = std::move(then)] {
    then({replicas().journal_needed(), replicas().journal_committed()});
  });
}

void NodeReplication::set_damaged(LaneId lane, bool is_damaged) {
  post([this, lane, is_damaged] { replicas().set_damaged(lane, is_damaged); });
}

void NodeReplication::purge_logs(std::function<void()> then) {
  post([this, then = std::move(then)] { replicas().purge_logs(then); });
}

// ---- what the core asks for --------------------------------------------------------------------

void NodeReplication::post_to_cluster(std::function<void()> work) {
  boost::asio::post(context_, std::move(work));
}

void NodeReplication::post_to_shard(std::size_t shard, std::function<void(ShardCore&)> work) {
  shards_[shard]->post(std::move(work));
}

void NodeReplication::release_write_after(Duration delay) {
  writing_.release->expires_after(delay);
  writing_.release->async_wait([this](const boost::system::error_code& error) {
    if (!error) release_write();
  });
}

void NodeReplication::submit(std::vector<storage::CommitUnit> units, bool resumes) {
  if (resumes) writing_.committer->resume(writing_.source);
  writing_.committer->submit(writing_.source, std::move(units));
}

void NodeReplication::run_in_background(std::function<void()> work, std::function<void()> then) {
  boost::asio::post(background_, [this, work = std::move(work), then = std::move(then)]() mutable {
    work();
    post(std::move(then));
  });
}

void NodeReplication::run_in_parallel(std::size_t count, std::function<void(std::size_t)> work,
                                      std::function<void()> then) {
  struct Jobs {
    std::function<void(std::size_t)> work;
    std::function<void()> then;
    std::atomic<std::size_t> next{0}, finished{0};
  };
  const auto jobs = std::make_shared<Jobs>();
  jobs->work = std::move(work);
  jobs->then = std::move(then);
  for (std::size_t worker = 0; worker < std::min(count, shards_.size()); ++worker) {
    boost::asio::post(*writing_.workers, [this, jobs, count] {
      [[maybe_unused]] thread_local const int named =
          pthread_setname_np(pthread_self(), "naru-encode");
      for (std::size_t job = jobs->next++; job < count; job = jobs->next++) {
        jobs->work(job);
        if (++jobs->finished == count) post(std::move(jobs->then));
      }
    });
  }
}

void NodeReplication::use_leaders(const std::vector<MemberNumber>& leaders, bool is_paused,
                                  std::function<void()> done) {
  // The API must not ask a shard about a lane that it has given up, or does not have yet.
  {
    const std::lock_guard lock{mutex_};
    for (std::size_t lane = 0; lane < leaders.size(); ++lane) {
      if (shared_.leaders[lane] != leaders[lane]) shared_.leaders[lane] = 0;
    }
  }
  ReplicationDriver::use_leaders(leaders, is_paused, std::move(done));
  const std::lock_guard lock{mutex_};
  shared_.leaders = leaders;
}

void NodeReplication::fail(const Error& error) {
  log(Severity::error, "replication_failed", {{"reason", error.text}});
  std::_Exit(1);
}

// ---- clients and operators ---------------------------------------------------------------------

void NodeReplication::on_tick(bool is_active) {
  if (is_active || !clients_.are_accepted || clients_.minority_since) follow_status();
}

void NodeReplication::follow_status() {
  ReplicationStatus status = replicas().status();
  transitions_.mark(status, now());
  events_.follow(status);
  steer_clients(status);
  const std::lock_guard lock{mutex_};
  if (shared_.requests == 0) shared_.status = std::move(status);
}

void NodeReplication::steer_clients(const ReplicationStatus& status) {
  std::optional<Instant>& since = clients_.minority_since;
  since = status.has_majority ? std::nullopt : std::optional{since.value_or(now())};
  const bool is_isolated = (since && now() - *since > minority_grace) || status.yields_to != 0;
  std::size_t due = LaneCarrier::unpaced;
  {
    const std::lock_guard lock{mutex_};
    shared_.is_isolated = is_isolated;
    // An isolated node cannot serve the clients that would wait for their turn.
    if (shared_.drain_pace && !is_isolated) due = shared_.drain_pace->take_due(now());
    // The drain was undone, and the core does not know that yet.
    if (status.is_draining && shared_.requests != 0 && !shared_.status.is_draining) due = 0;
  }
  const bool accepts = !is_isolated && !status.is_draining && !status.is_witness;
  const bool has_changed = std::exchange(clients_.are_accepted, accepts) != accepts;
  if (has_changed && !status.is_witness) {
    log(Severity::notice, accepts ? "accepting_clients" : "refusing_clients",
        {{"has_majority", status.has_majority},
         {"draining", status.is_draining},
         {"no_link_to", status.yields_to}});
  }
  // Repeated, since the listeners may have been opened after the first call.
  if (has_changed || !accepts) clients_.listen(accepts);
  if (accepts) return;
  clients_.carrier->send_away(disconnects_per_tick, due, [this](std::size_t left) {
    const std::lock_guard lock{mutex_};
    shared_.connections = left;
  });
}

void NodeReplication::obey(std::function<void(Controller&)> request) {
  post([this, request = std::move(request)] {
    request(replicas().controller());
    {
      const std::lock_guard lock{mutex_};
      --shared_.requests;
    }
    follow_status();
  });
}

void NodeReplication::move(std::vector<std::uint16_t> lanes, std::uint16_t to) {
  const std::lock_guard lock{mutex_};
  ++shared_.requests;
  shared_.status.moves_pending += lanes.size();
  obey([lanes = std::move(lanes), to](Controller& controller) { controller.move(lanes, to); });
}

void NodeReplication::drain(bool begins) {
  const std::lock_guard lock{mutex_};
  ++shared_.requests;
  shared_.status.is_draining = begins;
  if (!begins) shared_.drain_pace.reset();
  shared_.connections = 1;  // Until they are counted.
  obey([begins](Controller& controller) { controller.drain(begins); });
}

void NodeReplication::pace_drain(std::uint32_t rate) {
  const std::lock_guard lock{mutex_};
  shared_.drain_pace.emplace(rate, now());
}

void NodeReplication::retire() {
  LaneControl::retire();
  post([this] { replicas().controller().retire(); });
}

void NodeReplication::restart_stuck_lanes() {
  post([this] { replicas().controller().restart_stuck_lanes(); });
}

MovingFacts NodeReplication::moving() const {
  const std::lock_guard lock{mutex_};
  const ReplicationStatus& status = shared_.status;
  return {status.moves_pending == 0 ? "resting" : "copying",
          status.moves_pending,
          shared_.connections,
          {},
          status.is_draining,
          status.is_draining && shared_.drain_pace ? shared_.drain_pace->rate() : 0};
}

std::optional<ReplicationStatus> NodeReplication::replication() const {
  const std::lock_guard lock{mutex_};
  return shared_.status;
}

bool NodeReplication::is_isolated() const {
  const std::lock_guard lock{mutex_};
  return shared_.is_isolated;
}

MemberNumber NodeReplication::leader_of(LaneId lane) const {
  const std::lock_guard lock{mutex_};
  return shared_.leaders[lane];
}

}  // namespace naru::broker
