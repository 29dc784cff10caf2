// broker/start/lane_start.cpp
#include "broker/start/lane_start.hpp"

#include <algorithm>
#include <map>

#include "broker/fleet/alert/trip_loss.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "broker/session/leader/lane_commands.hpp"
#include "broker/session/leader/record_set.hpp"
#include "broker/session/leader/rollback_holds.hpp"
#include "broker/session/leader/spool.hpp"
#include "broker/shard/device_row_check.hpp"
#include "storage/base/invariant.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

RecoveryTarget target_of(const RecoveringNode& node, std::uint64_t id, storage::Batch& first_rows) {
  const auto home = [&node](LaneId lane) -> LaneShard& {
    return node.shards[lane % node.shards.size()]->lanes();
  };
  RecoveryTarget target{
      [home](LaneId lane) -> LaneState& { return home(lane).lane(lane); },
      [home, &node, &first_rows](BytesView topic, std::uint64_t version,
                                 storage::MessageRef message) {
        if (node.drops_retained) return first_rows.erase(storage::Family::retained, topic);
        home(cluster::lane_of(topic)).load_retained(topic, version, std::move(message));
      },
      node.routes,
      node.horizon,
      node.leads,
      id,
      [home](const Arrived& arrived) { home(arrived.lane).load(arrived); },
      [home](MemberNumber away, std::uint64_t number, BytesView row) {
        auto hop = read_spooled(row);
        if (hop) home(lane_of_sender(*hop)).spool().load(away, number, std::move(*hop));
        return hop.has_value();
      }};
  if (node.replicas != nullptr) node.replicas->adapt(target);
  return target;
}

std::vector<Bytes> find_unreadable_devices(const RecoveryTarget& target) {
  std::vector<Bytes> devices;
  for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    if (!target.leads(lane)) continue;
    for (Bytes& device : devices_with_unreadable_rows(target.lane(lane)))
      devices.push_back(std::move(device));
  }
  return devices;
}

void skip_offsets(const RecoveryTarget& target, Rollback rollback, WallMillis now,
                  storage::Batch& first_rows) {
  std::map<LaneId, std::uint64_t> earlier;
  for (LaneId id = 0; id < cluster::lane_count && rollback == Rollback::deferred_writes; ++id) {
    if (target.leads(id)) earlier[id] = floor_of_full_loss(target.lane(id));
  }
  skip_rolled_back_offsets(target, now, first_rows);
  for (const auto& [id, floor] : earlier) note_deferred_loss(target.lane(id), floor, first_rows);
}

void hold_commands(const RecoveryTarget& target, WallMillis now, storage::Batch& first_rows) {
  storage::CommitUnit unit;
  for (LaneId id = 0; id < cluster::lane_count; ++id) {
    if (!target.leads(id)) continue;
    for (storage::Body& hold : hold_after_rollback(target.lane(id), now))
      storage::write_record({{.lane = id}, std::move(hold)}, unit);
  }
  first_rows.append(unit.rows);
}

void record_loss(const RecoveryTarget& target, RestoreRecord loss, WallMillis now,
                 storage::Batch& first_rows) {
  const LaneId id = cluster::lane_of(RecordSet::key);
  if (!target.leads(id)) return;
  LaneState& lane = target.lane(id);
  loss.until = std::max({loss.from, loss.until, now});
  for (const storage::ConsumerPut& row : add_restore_record(lane.records(), std::move(loss))) {
    lane.load_consumer(row.stream, row.consumer, row.cursor);
    storage::CommitUnit unit;
    storage::write_record({{.lane = id}, row}, unit);
    first_rows.append(unit.rows);
  }
}

}  // namespace

Result<RecoveredLanes> recover_lanes(const storage::KvStore& store, const RecoveringNode& node,
                                     const storage::NodeRow& row, const LastRun& last,
                                     WallMillis now, storage::Batch& first_rows) {
  // Only a restored replica gets its retained messages back from other nodes.
  NARU_INVARIANT(!node.drops_retained || (last.is_restored && node.replicas != nullptr));
  const RecoveryTarget target = target_of(node, row.node, first_rows);
  const auto counts = recover(store, target);
  if (!counts) return counts.error();
  RecoveredLanes lanes{*counts, find_unreadable_devices(target)};
  lanes.counts.unreadable += lanes.unreadable_devices.size();
  const bool is_rolled_back = last.rollback != Rollback::none;
  // A replica's rows must equal those of the others, unless there are none yet.
  const bool has_only_copy =
      node.replicas == nullptr || (node.replicas->logs.is_new() && node.is_only_member);
  if (node.replicas != nullptr)
    node.replicas->finish(lanes.counts, is_rolled_back && !has_only_copy, first_rows);
  lanes.has_skipped_offsets =
      is_rolled_back && has_only_copy &&
      node.shards.front()->settings().planted != PlantedFault::reuse_lost_offsets;
  if (lanes.has_skipped_offsets) skip_offsets(target, last.rollback, now, first_rows);
  if (has_only_copy && !node.hold_request.empty()) hold_commands(target, now, first_rows);
  if (has_only_copy && node.loss) record_loss(target, *node.loss, now, first_rows);
  return lanes;
}

void start_shard(ShardCore& core, const ShardStart& start, Instant now, StoreMillis store_now,
                 WallMillis wall) {
  NARU_INVARIANT(store_now >= start.last.resumes_at);
  NARU_INVARIANT(!start.is_clock_doubted || start.last.doubts_clock());
  core.begin_turn(now, store_now, wall);
  core.lanes().date_streams(start.store_time_of);
  core.lanes().commands().holds().begin({start.last.resumes_at, start.is_clock_doubted,
                                         start.held_commands, start.missed,
                                         start.downtime_counts == DowntimeCounts::automatic});
  WallMillis doubted_until = start.boots_doubt_until;
  if (start.is_clock_doubted || wall < start.last.until)
    doubted_until = std::max(doubted_until, start.last.until);
  if (doubted_until != 0)
    core.fleet().on_clock_doubted(doubted_until + 1'000);  // The time is stored once a second.
  core.start();
}

}  // namespace naru::broker
