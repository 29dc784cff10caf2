// broker/api/erasure/erasure_calls.hpp
//
// Runs an erasure on the shards and nodes. One that fails may have taken effect in part, and can be
// repeated.
//
// Coroutines on shard 0. Another node answers through POST /v1/internal/erasures.
#pragma once

#include "broker/api/erasure/late_records.hpp"

namespace naru::broker {

// Returns true if the device was known, or nothing on failure.
// REQUIRES: this node leads the device's lane.
awaitable<std::optional<bool>> erase_everywhere(Control* control, storage::ErasureScope scope,
                                                LateRecords late);

// Returns the lanes of this node that have committed the erasure of their stream records.
awaitable<std::vector<std::uint16_t>> erase_in_led_lanes(Control* control,
                                                         storage::ErasureScope scope,
                                                         LateRecords late);

}  // namespace naru::broker
