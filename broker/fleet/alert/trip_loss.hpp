// broker/fleet/alert/trip_loss.hpp
//
// Says whether a lane's loss of data can have taken reports of a device's open trips.
//
// Most losses can have taken anything. A crash that has lost only deferred writes is different: a
// device gets a synced *deferral mark* before the first deferrable report of an open trip, so the
// trips of a device without that mark are whole. A mark costs at most one sync for each trip.
//
// The mark is an empty timeline row with a name after the device's id, and the kind of the lane's
// last loss is the position of a hidden consumer. A release that knows neither keeps both, ignores
// them and ends every trip, so they need no format version.
//
// No IO. Used on the lane's shard, and by the start.
#pragma once

#include "broker/session/leader/device_rows.hpp"

namespace naru::broker {

bool has_deferral_mark(const DeviceRows& rows, const LaneState& lane, BytesView device);
// Adds a record to the unit only if the mark changes.
void set_deferral_mark(DeviceRows& rows, LaneState& lane, BytesView device, bool is_marked,
                       UnitDraft& unit);

// Returns the lane's offset floor after its last loss of more than deferred writes, or 0.
std::uint64_t floor_of_full_loss(const LaneState& lane);
// Call when a start has raised the lane's offset floor for a loss of deferred writes. `full_floor`
// is what floor_of_full_loss() has returned before that.
void note_deferred_loss(LaneState& lane, std::uint64_t full_floor, storage::Batch& first_rows);

// Returns the time of the last loss that concerns the device's trips, as LaneState::loss() does.
std::optional<WallMillis> time_of_trip_loss(const DeviceRows& rows, const LaneState& lane,
                                            BytesView device, WallMillis now);

}  // namespace naru::broker
