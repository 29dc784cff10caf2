// broker/api/devices/position_list.hpp
//
// Lists the last positions of a shard's devices, and joins the pages of shards and nodes.
//
// A page covers whole lanes, and `next` is the first lane that it leaves out. So a walk through the
// fleet decodes each state document about once, and no page holds a shard for long.
//
// position_page() runs on a shard. The rest is pure.
#pragma once

#include "broker/net/http/reply.hpp"
#include "broker/services/devices/device_filter.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {

// Returns {"lat": ..., "lon": ..., "at": ...}, or null if the device has reported no position.
Json position_json(const DeviceTable& devices, BytesView device, WallMillis now);

// Starts at `first_lane`, and ends with the lane in which it has read `documents` state documents.
Json position_page(ShardCore& core, const DeviceFilter& filter, std::size_t first_lane,
                   std::size_t documents);
Json merge_positions(const std::vector<Json>& parts, const Query& query);

}  // namespace naru::broker
