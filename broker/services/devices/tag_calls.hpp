// broker/services/devices/tag_calls.hpp
//
// Tags as JSON, and the calls that change them on the leader of their lane.
//
// Coroutines on shard 0. Each returns nothing if a leader did not answer or could not commit.
// Repeating a call is harmless.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/fleet/device/tag_sheet.hpp"
#include "broker/fleet/lane/lane_tags.hpp"

namespace naru::broker {

Json tags_json(const std::vector<DeviceTag>& tags);

// For a lane that this node leads.
awaitable<std::optional<TagVerdict>> commit_tags(Control* control, TagBatch batch);
// Applies the sheet lane by lane, and adds up the verdicts. It stops at the first refusal, whose
// text names the line. REQUIRES: the sheet outlives the coroutine.
awaitable<std::optional<TagVerdict>> apply_tag_sheet(Control* control, const TagSheet* sheet,
                                                     bool is_dry_run);
// Serves one batch of apply_tag_sheet().
Answer answer_tags_call(Control* control, Json call);

}  // namespace naru::broker
