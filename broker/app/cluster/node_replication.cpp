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
    : context_(context),
      store_(store),
      shards_(shards),
      transitions_(settings.raft.election_timeout),
      recovery_(std::make_unique<ReplicaRecovery>(*this, settings, store.horizon, routes)) {
  shared_.status.groups.resize(cluster::group_count);
  shared_.status.is_starting = true;
  writing_.release = std::make_unique<boost::asio::steady_timer>(context_);
}

void NodeReplication::use(
    storage::Committer& committer, LaneCarrier& carrier,
    std::function<void(const std::vector<storage::CommitOutcome>&)> on_written,
    std::function<void()> on_applied) {
  writing_.on_applied = std::move(on_applied);
  writing_.rows = std::make_unique<ReplicaReader>(*store_.kv, recovery_->context.tails);
  writing_.reader = std::make_unique<ErasingStore>(*writing_.rows, store_.erasures.index);
  writing_.workers = std::make_unique<boost::asio::thread_pool>(shards_.size());
  clients_.carrier = &carrier;
  writing_.committer = &committer;
  writing_.source = committer.add_source(
      [this, on_written = std::move(on_written)](std::vector<storage::CommitOutcome>&& outcomes) {
        on_written(outcomes);
        post([this, written = std::move(outcomes)] { core_->on_outcomes(written); });
      });
}

void NodeReplication::stop() {
  background_.join();
  if (writing_.workers) writing_.workers->join();
}

void NodeReplication::start(Cluster cluster, const cluster::Directory& directory) {
  cluster_ = std::move(cluster);
  frames_ = std::make_unique<FrameLinks>(cluster_.frames);
  std::random_device device;
  const Rng rng{std::uint64_t{device()} << 32 | device()};
  core_ = std::make_unique<Replication>(std::move(recovery_), *store_.kv, directory, rng);
}

// ---- inputs ------------------------------------------------------------------------------------

Replication& NodeReplication::core() {
  if (!std::exchange(is_pump_posted_, true)) {
    boost::asio::post(context_, [this] {
      is_pump_posted_ = false;
      core_->pump(!writing_.is_held);
    });
  }
  return *core_;
}

void NodeReplication::post(std::function<void()> work) {
  boost::asio::post(context_, [this, work = std::move(work)] {
    core();
    work();
  });
}

void NodeReplication::tick(DiskRoom room) {
  core_->set_shortage(is_unfit_ || !room.ledger ? 3 : !room.sessions ? 2 : !room.streams ? 1 : 0);
  frames_->send_queued();
  if (core().tick() || !clients_.are_accepted || clients_.minority_since) follow_status();
}

void NodeReplication::close_frames(MemberNumber peer) {
  frames_->close(peer);
  core().lose_frames(peer);
}

bool NodeReplication::on_piece(MemberNumber from, BytesView piece) {
  return frames_->receive(from, piece,
                          [&](BytesView frame) { return core().on_frame(from, frame); });
}

void NodeReplication::on_acknowledged() {
  frames_->send_queued();
  core();
}

void NodeReplication::propose(std::vector<LaneProposal> proposals) {
  post([this, moved = std::move(proposals)]() mutable {
    hold_write(moved.front().is_on_beat);
    core_->propose(std::move(moved));
  });
}

void NodeReplication::hold_write(bool is_on_beat) {
  constexpr Millis frame_time{2};
  if (std::exchange(writing_.is_held, is_on_beat) || !is_on_beat) return;
  writing_.release->expires_after(frame_time);
  writing_.release->async_wait([this](const boost::system::error_code& error) {
    if (error) return;
    writing_.is_held = false;
    core_->pump();
  });
}

void NodeReplication::ask_journal_need(std::function<void(LaneShard::JournalNeed)> then) {
  post([this, then = std::move(then)] {
    then({core_->journal_needed(), core_->journal_committed()});
  });
}

void NodeReplication::set_damaged(LaneId lane, bool is_damaged) {
  post([this, lane, is_damaged] { core_->set_damaged(lane, is_damaged); });
}

void NodeReplication::purge_logs(std::function<void()> then) {
  post([this, then = std::move(then)] { core_->purge_logs(then); });
}

// ---- what the core asks for --------------------------------------------------------------------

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

void NodeReplication::prepare_lane(std::shared_ptr<LoadedLane> lane) {
  Shard& shard = *shards_[lane->state->lane() % shards_.size()];
  shard.post([lane = std::move(lane)](ShardCore& core) {
    core.lanes().handover().prepare(std::move(*lane));
  });
}

void NodeReplication::discard_lane(LaneId lane) {
  shards_[lane % shards_.size()]->post(
      [lane](ShardCore& core) { core.lanes().handover().discard({lane}); });
}

void NodeReplication::report_commits(std::vector<LaneCommit> commits) {
  std::vector<std::vector<LaneCommit>> by_shard(shards_.size());
  for (LaneCommit& each : commits) by_shard[each.lane % shards_.size()].push_back(std::move(each));
  for (std::size_t shard = 0; shard < shards_.size(); ++shard) {
    if (by_shard[shard].empty()) continue;
    shards_[shard]->post(
        [own = std::move(by_shard[shard])](ShardCore& core) { core.on_replicated(own); });
  }
  writing_.on_applied();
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
  cluster_.use_leaders(leaders, is_paused, [this, done = std::move(done)] {
    writing_.on_applied();  // A new lane may have a backlog for the sinks, and no further commits.
    post(done);
  });
  const std::lock_guard lock{mutex_};
  shared_.leaders = leaders;
}

void NodeReplication::use_directory(const cluster::Directory& directory) {
  post([this, directory] { cluster_.adopt(directory); });
}

void NodeReplication::fail(const Error& error) {
  log(Severity::error, "replication_failed", {{"reason", error.text}});
  std::_Exit(1);
}

// ---- clients and operators ---------------------------------------------------------------------

void NodeReplication::follow_status() {
  ReplicationStatus status = core_->status();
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
  if (has_changed || !accepts) cluster_.listen(accepts);
  if (accepts) return;
  clients_.carrier->send_away(disconnects_per_tick, due, [this](std::size_t left) {
    const std::lock_guard lock{mutex_};
    shared_.connections = left;
  });
}

void NodeReplication::obey(std::function<void(Controller&)> request) {
  post([this, request = std::move(request)] {
    request(core_->controller());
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
  post([this] { core_->controller().retire(); });
}

void NodeReplication::restart_stuck_lanes() {
  post([this] { core_->controller().restart_stuck_lanes(); });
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
