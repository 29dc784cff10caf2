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
  if (name.kind == DeviceRowKind::state && value.empty())
    changes_.void_changes(lane, name.id, unit);
  unit.add(lane, storage::device_row_body(name, std::move(value)));
}

void DeviceRows::change_state(LaneState& lane, BytesView row, const storage::StateChange& change,
                              UnitDraft& unit) {
  Bytes changed;
  const storage::StateChange::Outcome outcome = change.apply(row, changed);
  NARU_CHECK(outcome == storage::StateChange::Outcome::applied);
  Pending& pending = pending_[lane.lane()][{DeviceRowKind::state, Bytes{change.device}}];
  pending.value = std::move(changed);
  ++pending.writes;
  changes_.add(lane, change, unit);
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

std::set<std::pair<DeviceRowKind, Bytes>> DeviceRows::names_of(const LaneState& lane,
                                                               BytesView device) const {
  std::set<std::pair<DeviceRowKind, Bytes>> names;
  const auto add = [&](DeviceRowName name, const Bytes& /*value*/) {
    if (name.device() == device && latest(lane, name) != nullptr) names.emplace(name.kind, name.id);
  };
  lane.devices().each_row(add);
  for (const auto& [name, pending] : pending_[lane.lane()])
    add({name.first, name.second}, pending.value);
  return names;
}

void DeviceRows::settle(LaneId lane, DeviceRowName name) {
  auto& pending = pending_[lane];
  const auto found = pending.find(Key{name.kind, name.id});
  if (found != pending.end() && --found->second.writes == 0) pending.erase(found);
}

}  // namespace naru::broker
