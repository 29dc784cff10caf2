// broker/fleet/device/device_tags.cpp
#include "broker/fleet/device/device_tags.hpp"

#include <algorithm>

#include "broker/text/ascii_case.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

const Bytes* DeviceTags::find(BytesView key) const {
  for (const DeviceTag& tag : tags) {
    if (std::ranges::equal(tag.key, key, {}, lower_letter, lower_letter)) return &tag.value;
  }
  return nullptr;
}

DeviceTags decode_tags(const Bytes* row) {
  DeviceTags decoded;
  if (row == nullptr || !storage::decode_row(*row, decoded)) return {};
  return decoded;
}

}  // namespace naru::broker
