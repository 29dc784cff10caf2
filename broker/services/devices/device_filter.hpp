// broker/services/devices/device_filter.hpp
//
// DeviceFilter selects devices by their committed tags and state, for the list and for campaigns.
//
// A value. test() and matches() run on the shard of the device's lane.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/fleet/device/device_tags.hpp"
#include "broker/fleet/device/fix_filter.hpp"
#include "broker/fleet/device/state_condition.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {

struct DeviceFilter {
  std::vector<DeviceTag>
      tags;  // All must be equal. An empty value selects devices without the tag.
  std::optional<StateCondition> condition;
  Bytes part;  // Of the id or of a tag's value; in lower case, without spaces and hyphens.
  Bytes near;  // An id with a slip of typing.

  bool selects_all() const { return tags.empty() && !condition && part.empty() && near.empty(); }
  bool matches_id(BytesView device) const;  // The part of matches() that reads no row.
  // Returns nothing if the rest matches and the condition is unknown, as with a missing value.
  std::optional<bool> test(const ShardCore& core, const DeviceTable& devices,
                           BytesView device) const;
  bool matches(const ShardCore& core, const DeviceTable& devices, BytesView device) const {
    return test(core, devices, device).value_or(false);
  }
};

FixFilter committed_fixes(const DeviceTable& devices, BytesView device);

inline constexpr std::size_t search_bytes_max = 64;
bool contains_in_any_case(BytesView text, BytesView part);

// Reads `find`, `near`, `where` and each `tag` from the target of a request.
Result<DeviceFilter> parse_device_filter(BytesView target);
// Returns a refusal if the condition names a zone that is not defined. A coroutine on shard 0.
awaitable<std::optional<HttpResponse>> refuse_unknown_zones(Control* control, Bytes where);

}  // namespace naru::broker
