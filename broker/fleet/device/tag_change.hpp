// broker/fleet/device/tag_change.hpp
//
// A change of one device's tags, and the limits of tags.
//
// No IO. Any thread.
#pragma once

#include "broker/fleet/device/device_tags.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

inline constexpr std::size_t tags_max = 32, tag_key_bytes_max = 64, tag_value_bytes_max = 256;
inline constexpr std::size_t tag_bytes_max = 2'048;  // Of all keys and values of a device.

struct TagChange {
  Bytes device;
  std::vector<DeviceTag> tags;  // An empty value removes the tag.
  bool replaces = false;        // Set if the device's other tags are removed.
};

// Checks each key and value, and that no key repeats.
Result<void> check_tags(const std::vector<DeviceTag>& tags);
// Parses KEY=VALUE. The value can be empty.
Result<DeviceTag> parse_tag(BytesView text);
// Fails if the result exceeds a device's limits. A merged key keeps the spelling that it had.
Result<DeviceTags> apply_tag_change(DeviceTags current, const TagChange& change);

}  // namespace naru::broker
