// broker/api/history/lost_times.hpp
//
// Says which times the broker has lost through restores, for every answer about a device's past.
//
// A coroutine on shard 0.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/rules/measurement_times.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

// Returns Errc::unavailable while this node cannot know them. The mirror may be null.
awaitable<Result<MeasurementTimes>> find_lost_times(RecordMirror* mirror);

}  // namespace naru::broker
