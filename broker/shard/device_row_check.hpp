// broker/shard/device_row_check.hpp
//
// Finds the rows of DeviceRows that cannot be decoded, for a node's start and `naru store check`.
//
// No IO. One pass over the lane's rows, on the thread that owns the lane.
#pragma once

#include "broker/session/state/lane_state.hpp"

namespace naru::broker {

// Returns the device of each such row.
std::vector<Bytes> devices_with_unreadable_rows(const LaneState& lane);

}  // namespace naru::broker
