// broker/session/leader/device_rows.cpp
#include "broker/session/leader/device_rows.hpp"

namespace naru::broker {

const Bytes* DeviceRows::latest(const LaneState& lane, DeviceRowName name) const {
  const auto& pending = pending_[lane.lane()];
  const auto found = pending.find(Key{name.kind, name.id});
  if (found == pending.end()) return lane.devices().find(name);
  return found->second.value.empty() ? nullptr : &found->second.value;
}

void DeviceRows::put(LaneState& lane, DeviceRowName name, Bytes value, UnitDraft& unit) {
  Pending& pending = pending_[lane.lane()][{name.kind, Bytes{name.id}}];
  pending.value = value;
  ++pending.writes;
  unit.add(lane, storage::device_row_body(name, std::move(value)));
}

std::size_t DeviceRows::count(const LaneState& lane, DeviceRowKind kind) const {
  std::size_t rows = lane.devices().count(kind);
  for (const auto& [name, pending] : pending_[lane.lane()]) {
    if (name.first != kind) continue;
    if (!pending.value.empty()) ++rows;
    if (lane.devices().find({kind, name.second}) != nullptr) --rows;
  }
  return rows;
}

void DeviceRows::settle(LaneId lane, DeviceRowName name) {
  auto& pending = pending_[lane];
  const auto found = pending.find(Key{name.kind, name.id});
  if (found != pending.end() && --found->second.writes == 0) pending.erase(found);
}

}  // namespace naru::broker
