// broker/session/leader/rollback_holds.hpp
//
// A lane that has lost its newest records can have open commands and campaigns that had ended or
// were cancelled. They wait for the operator's decision. See CommandHolds.
//
// No IO.
#pragma once

#include <optional>
#include <vector>

#include "broker/session/state/lane_state.hpp"
#include "storage/tables/lane_rows.hpp"

namespace naru::broker {

// Returns the changed record if `row` is a campaign that has commands left to send.
std::optional<storage::ConsumerPut> hold_campaign(const storage::RecordRow& row);
// Holds them in memory, before the lane is served. Returns the records that store the holds.
std::vector<storage::Body> hold_after_rollback(LaneState& lane, WallMillis now);

}  // namespace naru::broker
