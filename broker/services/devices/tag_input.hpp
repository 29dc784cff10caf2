// broker/services/devices/tag_input.hpp
//
// Reads the tags in the body of a request, and turns them into a condition.
//
// No IO. Any thread.
#pragma once

#include "broker/fleet/device/device_tags.hpp"
#include "broker/net/http/reply.hpp"

namespace naru::broker {

// Reads and checks an object of strings. Null becomes an empty value.
Result<std::vector<DeviceTag>> parse_tags_json(const Json& object);
// Returns a condition that selects the devices with these tags for which `where` holds.
// REQUIRES: no value is empty, and `where` is empty or a valid condition.
Bytes condition_with_tags(const std::vector<DeviceTag>& tags, const Bytes& where);

}  // namespace naru::broker
