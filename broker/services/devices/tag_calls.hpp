// broker/services/devices/tag_calls.hpp
//
// Tags as JSON, and the calls that change them on the leader of their lane.
//
// Coroutines on shard 0. Each returns nothing if a leader did not answer or could not commit.
// Repeating a call is harmless.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/calls/lane_visit.hpp"
#include "broker/calls/wire_fields.hpp"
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

// One batch of apply_tag_sheet().
struct ApplyTags {
  static constexpr BytesView op = "tags";
  struct Request {
    bool dry_run = false;
    std::size_t reserved = 0;  // See TagBatch.
    CsvRecord keys;
    std::vector<std::pair<Bytes, CsvRecord>> rows{};  // Each has a device and its cells.
    LaneList lanes{};
    NARU_WIRE_FIELDS(Request, dry_run, reserved, keys, rows, lanes)
  };
  struct Reply {  // See TagVerdict.
    unsigned status = 200;
    Bytes text;
    std::size_t place = 0, changed = 0, added = 0, unknown = 0;
    NARU_WIRE_FIELDS(Reply, status, text, place, changed, added, unknown)
  };
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

}  // namespace naru::broker
