// broker/session/leader/lane_loading.hpp
//
// What a lane goes through that comes from another node: record by record into this node's store,
// and then back from there, as at a start (broker/session/state/recovery.hpp).
//
// Reads through KvStore only. Any thread, while no shard has those lanes. Bounded by what the lanes
// hold in memory.
#pragma once

#include <optional>
#include <vector>

#include "broker/session/leader/lane_handover.hpp"
#include "broker/session/state/recovery.hpp"
#include "storage/kv/commit_unit.hpp"
#include "storage/tables/record_times.hpp"

namespace naru::broker {

// Nothing: it is no record of one of these lanes.
std::optional<storage::CommitUnit> unit_of(BytesView record, const std::vector<LaneId>& lanes,
                                           const storage::TimeShift& shift);
// Everything that the store has of them.
storage::CommitUnit erase_lanes(const std::vector<LaneId>& lanes);

// store_time: when a record was appended that was received then. An error also where something is
// missing.
Result<std::vector<LoadedLane>> load_lanes(const storage::KvStore& store, storage::Horizon& horizon,
                                           storage::PageStore* page_store, std::uint64_t node,
                                           const LaneSelection& only,
                                           const std::function<StoreMillis(WallMillis)>& store_time,
                                           bool is_replicated = false);

}  // namespace naru::broker
