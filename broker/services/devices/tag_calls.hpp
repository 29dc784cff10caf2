// broker/services/devices/tag_calls.hpp
//
// Tags as JSON, and the calls that change them on the leader of their lane.
//
// Coroutines on shard 0. Each returns nothing if a leader did not answer or could not commit.
// Repeating a call is harmless.
#pragma once

#include <set>

#include "broker/calls/call.hpp"
#include "broker/calls/lane_visit.hpp"
#include "broker/calls/wire_fields.hpp"
#include "broker/fleet/device/tag_sheet.hpp"
#include "broker/fleet/lane/lane_tags.hpp"

namespace naru::broker {

Json tags_json(const std::vector<DeviceTag>& tags);

// What a sheet does. Only a dry run finds the removals and names the unknown devices. Each set has
// the first `listed_max` of its kind, and points into the sheet.
struct TagSheetVerdict : TagVerdict {
  static constexpr std::size_t listed_max = 100;

  std::size_t removed = 0;
  std::set<std::pair<const TagSheet::Row*, std::size_t>> removals{};  // A row and a column.
  std::set<const TagSheet::Row*> unknown_rows{};
  bool has_details = true;  // Cleared if a leader's release reports neither of them.
};

// For a lane that this node leads.
awaitable<std::optional<TagVerdict>> commit_tags(Control* control, TagBatch batch);
// Applies the sheet lane by lane, and adds up the verdicts. It stops at the first refusal, whose
// text names the line. REQUIRES: the sheet outlives the coroutine.
awaitable<std::optional<TagSheetVerdict>> apply_tag_sheet(Control* control, const TagSheet* sheet,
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
  struct Details {  // The numbers are places in the request's `rows` and `keys`.
    std::vector<std::pair<std::size_t, std::size_t>> removals;
    std::vector<std::size_t> unknown_rows;
    NARU_WIRE_FIELDS(Details, removals, unknown_rows)
  };
  struct Reply {  // See TagVerdict.
    unsigned status = 200;
    Bytes text;
    std::size_t place = 0, changed = 0, added = 0, unknown = 0;
    std::optional<Details> details{};  // Set for a dry run.
    NARU_WIRE_FIELDS(Reply, status, text, place, changed, added, unknown, details)
  };
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

}  // namespace naru::broker
