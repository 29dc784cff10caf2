// broker/replication/placement/lane_restarts.cpp
#include "broker/replication/placement/lane_restarts.hpp"

#include <algorithm>
#include <utility>

#include "broker/replication/snapshot/lane_snapshot.hpp"

namespace naru::broker {

namespace {

// A lane with a copy may merely be slow to elect a leader.
constexpr Seconds stuck_with_copy_after{30}, stuck_without_copy_after{1};

// Readers may hold stream offsets of the lost lane, so the new one continues above them.
Bytes chunk_of_empty_lane(LaneId lane, WallMillis now) {
  LaneChunk chunk;
  for (storage::ConsumerPut& gaps : LaneState{lane}.skip_lost_offsets(now)) {
    chunk.records.add(storage::encode_record({{lane, 0, 0}, std::move(gaps)}));
  }
  Bytes encoded;
  encode_fields(chunk, encoded);
  return encoded;
}

}  // namespace

void LaneRestarts::tick(const cluster::Directory& directory) {
  const Instant now = host_.now();
  stuck_.clear();
  std::map<LaneId, Instant> suspected;
  for (const peer::Report::Leaderless& each : reports_.find(settings_.self())->leaderless) {
    const std::optional<StuckLane> lane = find_heir(each.lane, directory);
    if (!lane) continue;
    const Instant since = suspected[each.lane] =
        suspected_since_.try_emplace(each.lane, now).first->second;
    if (now - since >= (lane->has_copy ? stuck_with_copy_after : stuck_without_copy_after))
      stuck_.push_back(*lane);
  }
  suspected_since_ = std::move(suspected);
  for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    if (directory.groups[lane].restart.term != 0) follow(lane, directory.groups[lane].restart);
  }
}

std::optional<StuckLane> LaneRestarts::find_heir(LaneId lane,
                                                 const cluster::Directory& directory) const {
  const auto members =
      std::ranges::count(directory.members, false, &cluster::DirectoryMember::removed);
  StuckLane stuck{lane, directory.lanes[lane].home, false};
  raft::Position newest;
  for (const cluster::DirectoryMember& member : directory.members) {
    if (member.removed) continue;
    const peer::Report* const report = reports_.find(member.number);
    if (report == nullptr || report->is_stalled || std::ssize(report->reached) + 1 != members)
      return std::nullopt;
    const auto copy =
        std::ranges::lower_bound(report->leaderless, lane, {}, &peer::Report::Leaderless::lane);
    if (copy == report->leaderless.end() || copy->lane != lane) return std::nullopt;
    if (copy->last > newest) stuck = {lane, member.number, true};
    newest = std::max(newest, copy->last);
  }
  if (directory.roles[stuck.heir - 1u].is_witness) return std::nullopt;
  return stuck;
}

// The older copies stay until the new log has had a leader.
void LaneRestarts::follow(LaneId lane, const cluster::LaneRestart& restart) {
  const Replica& replica = replicas_[lane];
  if (replica.group.log().last().index >= restart.first_index() || replica.is_loading) return;
  if (restart.member == 0 && replica.group.is_complete()) return replicas_.erase(lane);
  if (restart.member != settings_.self()) return;
  // The end of this log may be the last copy of acknowledged entries.
  if (replica.group.is_complete() && !replica.is_damaged &&
      replica.applied() < replica.group.log().synced())
    return replicas_.touch(lane).group.commit_alone();
  if (std::exchange(begun_[lane], restart.term) == restart.term) return;
  replicas_.touch(lane).work.when_idle.emplace_back(
      [this, lane, restart] { begin_log(lane, restart); });
}

// The replica takes a snapshot from itself, whose configuration has no other voter.
void LaneRestarts::begin_log(LaneId lane, const cluster::LaneRestart& restart) {
  Replica& replica = replicas_.touch(lane);
  const MemberNumber self = settings_.self();
  const raft::Term term = std::max(restart.term, replica.group.term());
  const raft::Position position{term, restart.first_index()};
  const raft::Configuration alone{position.index, {self}, {}};
  if (!replica.group.is_complete()) {
    return receiver_.on(
        self, lane, {term, position, alone, 0, 0, true, chunk_of_empty_lane(lane, host_.wall())},
        {});
  }
  if (!replica.group.accept_snapshot(self, term, position, host_.now())) return;
  replica.group.install_snapshot(position, alone);
  replica.positions.restart(position.index);
  replica.is_newly_loaded = true;
}

}  // namespace naru::broker
