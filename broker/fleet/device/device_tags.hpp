// broker/fleet/device/device_tags.hpp
//
// DeviceTags are the strings that a backend has attached to a device, such as its depot. They are a
// row of their own, which no message of a device reaches.
//
// No IO. A value. Its fields are a stored format. Bounded by the limits in tag_change.hpp.
#pragma once

#include <vector>

#include "storage/base/bytes.hpp"

namespace naru::broker {

struct DeviceTag {
  Bytes key, value;

  bool operator==(const DeviceTag&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(key, value);
  }
};

struct DeviceTags {
  std::vector<DeviceTag> tags;  // Sorted by key. No key repeats, and no value is empty.

  bool operator==(const DeviceTags&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(tags);
  }

  // Returns the tag's value, or null if the device has no such tag. Keys ignore ASCII case.
  const Bytes* find(BytesView key) const;
};

// Returns no tags for null, and for a row that cannot be decoded.
DeviceTags decode_tags(const Bytes* row);

}  // namespace naru::broker
