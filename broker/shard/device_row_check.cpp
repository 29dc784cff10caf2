// broker/shard/device_row_check.cpp
#include "broker/shard/device_row_check.hpp"

#include "broker/shard/device_row_types.hpp"

namespace naru::broker {

std::vector<Bytes> devices_with_unreadable_rows(const LaneState& lane) {
  std::vector<Bytes> devices;
  lane.devices().each_row([&](DeviceRowName name, const Bytes& value) {
    if (!decode_device_row(name.kind, value, [](const char*, const auto&) {}))
      devices.emplace_back(name.device());
  });
  return devices;
}

}  // namespace naru::broker
