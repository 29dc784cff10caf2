// broker/session/device_row_check.cpp
#include "broker/session/device_row_check.hpp"

#include "broker/aws_iot/shadow_documents.hpp"
#include "broker/device/presence_row.hpp"
#include "broker/device/state_condition.hpp"
#include "broker/lorawan/lorawan_row.hpp"
#include "broker/session/leader/command_holds.hpp"
#include "broker/session/leader/device_rows.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

template <class Row>
bool decodes_as(BytesView value) {
  Row row;
  return storage::decode_row(value, row);
}

bool is_readable_row(DeviceRowKind kind, BytesView value) {
  using enum DeviceRowKind;
  switch (kind) {
    case presence: return decodes_as<PresenceRow>(value);
    case state:
    case shadow: return decodes_as<DeviceState>(value);
    case guard:
    case waiting_guard: return decodes_as<CommandGuard>(value);
    case hold: return decodes_as<HoldRow>(value);
    case shadows: return decodes_as<ShadowIndex>(value);
    case lorawan: return decodes_as<LorawanRow>(value);
    case unfit_values: return decodes_as<UnfitValues>(value);
  }
  return false;
}

}  // namespace

std::vector<Bytes> devices_with_unreadable_rows(const LaneState& lane) {
  std::vector<Bytes> devices;
  lane.devices().each_row([&](DeviceRowName name, const Bytes& value) {
    if (!is_readable_row(name.kind, value)) devices.emplace_back(name.device());
  });
  return devices;
}

}  // namespace naru::broker
