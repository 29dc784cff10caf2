// broker/fleet/lane/lane_tags.hpp
//
// Changes the tags of a lane's devices. Only the API calls this; no hop or topic leads here.
//
// No IO. Used on the lane's shard. A lane has tags for at most FleetSettings::devices_per_lane.
#pragma once

#include "broker/fleet/device/tag_change.hpp"

namespace naru::broker {

class LaneFleet;
class LaneShard;

struct TagBatch {
  std::vector<TagChange> changes;  // Of distinct devices of one lane. Not empty.
  bool is_dry_run = false;
  std::size_t reserved = 0;  // Rows that earlier batches of a dry run would have added.
};

struct TagVerdict {
  unsigned status = 200;  // As in HTTP. With any other status, nothing was changed.
  Bytes text{};           // Why the batch was refused.
  std::size_t place = 0;  // Of the change that was refused.
  std::size_t changed = 0;
  std::size_t added = 0;    // Devices that get their first tag.
  std::size_t unknown = 0;  // Ids that were no known device.
  DeviceTags last{};        // The new tags of the last device.
};

// Commits all changes or none, and completes `request` in every case. The verdict counts only if
// the request succeeds.
TagVerdict change_lane_tags(LaneShard& lanes, LaneFleet& fleet, const TagBatch& batch,
                            std::uint64_t request);

}  // namespace naru::broker
