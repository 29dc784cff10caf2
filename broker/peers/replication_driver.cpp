// broker/peers/replication_driver.cpp
#include "broker/peers/replication_driver.hpp"

#include "broker/shard/shard_core.hpp"
#include "storage/base/check.hpp"

namespace naru::broker {

ReplicationDriver::ReplicationDriver(const ReplicationSettings& settings, storage::Horizon& horizon,
                                     RouteTable& routes)
    : recovery_(std::make_unique<ReplicaRecovery>(*this, settings, horizon, routes)) {}

void ReplicationDriver::start(PeerCore& peers, const storage::KvStore& store,
                              const cluster::Directory& directory, Rng rng) {
  NARU_CHECK(peers.is_serving() && recovery_ != nullptr);
  peers_ = &peers;
  frames_ = std::make_unique<FrameLinks>(peers.frame_link());
  core_ = std::make_unique<Replication>(std::move(recovery_), store, directory, rng);
}

// ---- inputs ------------------------------------------------------------------------------------

Replication& ReplicationDriver::core() {
  if (!std::exchange(is_pump_posted_, true)) {
    post_to_cluster([this] {
      is_pump_posted_ = false;
      core_->pump(!is_write_held_);
    });
  }
  return *core_;
}

void ReplicationDriver::tick() {
  frames_->send_queued();
  on_tick(core().tick());
}

void ReplicationDriver::close_frames(MemberNumber peer) {
  frames_->close(peer);
  core().lose_frames(peer);
}

bool ReplicationDriver::on_piece(MemberNumber from, BytesView piece) {
  return frames_->receive(from, piece,
                          [&](BytesView frame) { return core().on_frame(from, frame); });
}

void ReplicationDriver::on_acknowledged() {
  frames_->send_queued();
  core();
}

void ReplicationDriver::propose(std::vector<LaneProposal> proposals) {
  post([this, moved = std::move(proposals)]() mutable {
    hold_write(moved.front().is_on_beat);
    core_->propose(std::move(moved));
  });
}

void ReplicationDriver::hold_write(bool is_on_beat) {
  constexpr Millis frame_time{2};
  if (std::exchange(is_write_held_, is_on_beat) || !is_on_beat) return;
  release_write_after(frame_time);
}

void ReplicationDriver::release_write() {
  is_write_held_ = false;
  core_->pump();
}

// ---- what the core asks for --------------------------------------------------------------------

void ReplicationDriver::prepare_lane(std::shared_ptr<LoadedLane> lane) {
  const std::size_t shard = shard_of(lane->state->lane());
  post_to_shard(shard, [lane = std::move(lane)](ShardCore& core) {
    core.lanes().handover().prepare(std::move(*lane));
  });
}

void ReplicationDriver::discard_lane(LaneId lane) {
  post_to_shard(shard_of(lane),
                [lane](ShardCore& core) { core.lanes().handover().discard({lane}); });
}

void ReplicationDriver::report_commits(std::vector<LaneCommit> commits) {
  std::vector<std::vector<LaneCommit>> by_shard(peers_->shard_count());
  for (LaneCommit& each : commits) by_shard[shard_of(each.lane)].push_back(std::move(each));
  for (std::size_t shard = 0; shard < by_shard.size(); ++shard) {
    if (by_shard[shard].empty()) continue;
    post_to_shard(shard,
                  [own = std::move(by_shard[shard])](ShardCore& core) { core.on_replicated(own); });
  }
  on_applied();
}

void ReplicationDriver::use_leaders(const std::vector<MemberNumber>& leaders, bool is_paused,
                                    std::function<void()> done) {
  peers_->use_leaders(leaders, is_paused, [this, done = std::move(done)] {
    on_applied();  // A new lane may have a backlog for the sinks, and no further commits.
    post(done);
  });
}

void ReplicationDriver::use_directory(const cluster::Directory& directory) {
  post([this, directory] { peers_->host().adopt_directory(directory); });
}

}  // namespace naru::broker
