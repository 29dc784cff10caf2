// broker/replication/apply/replica_recovery.cpp
#include "broker/replication/apply/replica_recovery.hpp"

#include <algorithm>
#include <utility>

#include "broker/session/leader/lane_loading.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

// Session numbers contain a term, so a lane's first Raft term must exceed every term of its
// unreplicated log. That log had one leader, so only a single founder has one.
raft::Term first_term(const cluster::Directory& directory, GroupId id, std::uint32_t start_count) {
  const bool may_have_rows =
      id != cluster::cluster_log && directory.groups[id].founders.size() == 1;
  return may_have_rows ? start_count + directory.lanes[id].term : 1;
}

// The stored rows keep the members, so this is repeated at each start.
void drop_abandoned(raft::Stored& stored, const cluster::Directory& directory) {
  const auto drop = [&](raft::Configuration& configuration) {
    const auto is_abandoned = [&](MemberNumber each) {
      return each <= directory.roles.size() && directory.roles[each - 1u].is_abandoned;
    };
    std::erase_if(configuration.voters, is_abandoned);
    std::erase_if(configuration.learners, is_abandoned);
  };
  drop(stored.state.configuration);
  for (raft::Entry& entry : stored.entries) {
    if (entry.configuration) drop(*entry.configuration);
  }
}

}  // namespace

ReplicaRecovery::ReplicaRecovery(ReplicationHost& host, ReplicationSettings its_settings,
                                 storage::Horizon& horizon, RouteTable& routes)
    : settings(std::move(its_settings)), context{host, settings, horizon, ShardRoutes{routes}} {
  for (LaneId lane = 0; lane < cluster::lane_count && !settings.is_witness; ++lane) {
    lanes.emplace_back(context, lane);
  }
}

Result<void> ReplicaRecovery::read(const storage::KvStore& store,
                                   const cluster::Directory& directory, std::uint32_t start_count) {
  auto stored = read_logs(store);
  if (!stored) return stored.error();
  logs = std::move(*stored);
  context.payloads = logs.payloads.get();
  if (!logs.is_new() && logs.is_witness != settings.is_witness) {
    return Error{Errc::invalid,
                 "cluster_witness cannot be changed on a member; retire the node, move its data "
                 "directory aside and start it again"};
  }
  for (Arrived& each : std::exchange(logs.arrivals, {})) context.arrivals.add(std::move(each));
  // Otherwise its logs were lost with a restore from before the cluster was replicated.
  const bool founds = logs.is_new() && !directory.roles[settings.self() - 1u].has_logs;
  for (GroupId id = 0; id < cluster::group_count && founds; ++id) {
    const std::vector<MemberNumber>& founders = directory.groups[id].founders;
    if (std::ranges::find(founders, settings.self()) == founders.end()) continue;
    if (settings.is_witness && founders.size() == 1 && id != cluster::cluster_log) {
      return Error{Errc::invalid,
                   "this node has the only copy of some lanes and cannot be a witness; remove "
                   "cluster_witness"};
    }
    const raft::Term term = first_term(directory, id, start_count);
    logs.groups[id].state = {term, 0, false, true, {term, 1}, {1, founders, {}}};
    logs.groups[id].applied = 1;
  }
  for (raft::Stored& group : logs.groups) drop_abandoned(group, directory);
  return {};
}

void ReplicaRecovery::adapt(RecoveryTarget& target) {
  target.leads = [this](LaneId lane) {
    return !lanes.empty() && logs.groups[lane].state.is_complete;
  };
  target.lane = [this, other = target.lane](LaneId lane) -> LaneState& {
    return lanes.empty() ? other(lane) : lanes[lane].state();
  };
  target.arrived = [this](const Arrived& arrived) { context.arrivals.add(arrived); };
  // The first time, the remembered origins are found as for unreplicated lanes.
  target.is_replicated = !logs.is_new();
}

void ReplicaRecovery::date_streams(const std::function<StoreMillis(WallMillis)>& store_time) {
  for (LaneReplica& lane : lanes) {
    for (auto& [name, stream] : lane.state().streams()) stream.date_loaded(store_time);
  }
}

void ReplicaRecovery::finish(const Recovered& recovered, bool is_restored, storage::Batch& rows) {
  context.journal_committed = recovered.next_journal_number - 1;
  for (LaneId lane = 0; lane < cluster::lane_count && !lanes.empty(); ++lane) {
    if (recovered.left_behind.test(lane)) rows.append(erase_lanes({lane}).rows);
    if (!logs.is_new()) continue;
    for (const Seen& step : lanes[lane].state().seen()) {
      const OriginRow row = OriginRow::of(step);
      rows.put(storage::Family::log, origin_key(lane, row), storage::encode_row(row));
    }
  }
  for (const auto& [lane, row] : std::exchange(logs.origins, {})) {
    if (!lanes.empty() && logs.groups[lane].state.is_complete)
      lanes[lane].state().load_seen(row.seen());
  }
  if (!logs.is_new() && !is_restored) return;
  if (settings.is_witness) rows.put(storage::Family::log, witness_key, {});
  LogBlock block;
  for (GroupId id = 0; id < cluster::group_count; ++id) {
    raft::Stored& stored = logs.groups[id];
    stored.state.is_restored = is_restored;
    block.saves.push_back({id, {stored.state, 0, {}}, stored.applied});
  }
  rows.put(storage::Family::log, block_key(logs.next_block++), storage::encode_row(block));
}

}  // namespace naru::broker
