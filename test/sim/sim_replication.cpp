// test/sim/sim_replication.cpp
#include "test/sim/sim_replication.hpp"

#include <utility>

#include "broker/session/hop/node_mail.hpp"
#include "storage/base/check.hpp"

namespace naru::test {

SimReplication::SimReplication(Node node, const broker::ReplicationSettings& settings,
                               storage::Horizon& horizon, broker::RouteTable& routes, Rng rng)
    : node_(std::move(node)),
      rng_(rng),
      recovery_(std::make_unique<broker::ReplicaRecovery>(*this, settings, horizon, routes)) {}

void SimReplication::start(const storage::KvStore& disk, const cluster::Directory& directory) {
  core_ = std::make_unique<broker::Replication>(std::move(recovery_), disk, directory, rng_.fork());
}

void SimReplication::meet(MemberNumber peer) {
  frames_[peer];
  core_->meet(peer);
}

void SimReplication::lose(MemberNumber peer) {
  frames_.erase(peer);
  core_->lose_frames(peer);
  core_->lose(peer);
}

void SimReplication::step() {
  while (!later_.empty() && rng_.chance(0.7)) {
    const std::function<void()> next = std::move(later_.front());
    later_.pop_front();
    next();
  }
  if (now() >= tick_at_) {
    tick_at_ = now() + broker::Replication::tick_interval;
    core_->tick();
  }
  core_->pump();
  // The model has one link. A replicated cluster does not use mail::Moving, so frames travel in it.
  for (auto& [to, frames] : frames_) {
    if (frames.empty() || rng_.chance(0.2)) continue;
    for (Bytes& frame : frames)
      node_.send(to, broker::encode_mail(broker::mail::Moving{std::move(frame)}));
    frames.clear();
  }
}

void SimReplication::send_frame(MemberNumber to, Bytes frame) {
  ++frames_sent_;
  const auto link = frames_.find(to);
  if (link != frames_.end()) link->second.push_back(std::move(frame));
}

void SimReplication::send_urgent_frame(MemberNumber to, Bytes frame) {
  if (frames_.contains(to))
    node_.send(to, broker::encode_mail(broker::mail::Moving{std::move(frame)}));
}

void SimReplication::run_in_background(std::function<void()> work, std::function<void()> then) {
  copied_at_ = now();
  later_.push_back(std::move(work));
  later_.push_back(std::move(then));
}

void SimReplication::run_in_parallel(std::size_t count, std::function<void(std::size_t)> work,
                                     std::function<void()> then) {
  later_.emplace_back([count, work = std::move(work), then = std::move(then)] {
    for (std::size_t job = count; job != 0; --job) work(job - 1);
    then();
  });
}

void SimReplication::prepare_lane(std::shared_ptr<broker::LoadedLane> lane) {
  node_.post(lane->state->lane(), [lane](broker::ShardCore& core) {
    core.lanes().handover().prepare(std::move(*lane));
  });
}

void SimReplication::discard_lane(broker::LaneId lane) {
  node_.post(lane, [lane](broker::ShardCore& core) { core.lanes().handover().discard({lane}); });
}

void SimReplication::report_commits(std::vector<broker::LaneCommit> commits) {
  for (const broker::LaneCommit& each : commits) {
    node_.post(each.lane,
               [own = std::vector{each}](broker::ShardCore& core) { core.on_replicated(own); });
  }
}

void SimReplication::use_leaders(const std::vector<MemberNumber>& leaders, bool is_paused,
                                 std::function<void()> done) {
  if (std::exchange(leaders_, leaders) != leaders) ++leader_changes_;
  node_.use_leaders(leaders, is_paused, std::move(done));
}

void SimReplication::use_directory(const cluster::Directory& directory) {
  later_.emplace_back([this, directory] { node_.adopt(directory); });
}

void SimReplication::fail(const Error& error) {
  check_failed(error.text.c_str(), __FILE__, __LINE__);
}

}  // namespace naru::test
