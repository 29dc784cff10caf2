// broker/api/devices/device_list.hpp
//
// Lists the devices of a shard's lanes, and joins the pages of shards and nodes.
//
// A page is sorted by each device's position: its id, preceded by its rank in other orders. `next`
// is the last position, so a page needs no state on the server.
//
// A shard seeks in each lane's table and DeviceIndex. In the order by queue depth, the first page
// also checks each connected device. In an order by bytes, each page checks each device. A filter
// has no index, so a page tests a bounded number of devices, and can be short or empty although it
// has a `next`.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/services/devices/device_filter.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {

struct DeviceQuery {
  // All but the first have the highest first.
  enum class Order : std::uint8_t { id, last_seen, queued, bytes_today, bytes_month };
  Order order = Order::id;
  std::optional<bool> connected;
  Bytes prefix, search, after;
  DeviceFilter filter;         // Not set by parse_device_query().
  std::vector<Bytes> signals;  // Names of reported values, with dots between their levels.
  std::size_t limit = 0;
  // Cleared for a node of release 2269cbe4, which would skip devices after a short page.
  bool may_end_early = true;
};
Result<DeviceQuery> parse_device_query(const Query& query);

// Returns null if the device is unknown. REQUIRES: the shard has the device's lane.
Json device_json(ShardCore& core, BytesView device);
// Returns {"devices": [...], "next": ...} of one shard. A coroutine on shard 0.
awaitable<Json> device_page(Control* control, std::uint16_t shard, DeviceQuery query);
// REQUIRES: parse_device_query() accepts the query.
Json merge_devices(const std::vector<Json>& parts, const Query& query);

}  // namespace naru::broker
