// broker/session/leader/device_rows.cpp
#include "broker/session/leader/device_rows.hpp"

namespace naru::broker {
namespace {

// A rule's key can have a zero byte, and its state must not be taken for another device's.
BytesView owner_of(DeviceRowName name) {
  return name.kind == DeviceRowKind::state ? name.id : name.device();
}

}  // namespace

const DeviceRows::Slot* DeviceRows::find_slot(LaneId lane, BytesView device) const {
  const TextMap<Slot>& slots = pending_[lane];
  const auto found = slots.empty() ? slots.end() : slots.find(device);
  return found == slots.end() ? nullptr : &found->second;
}

const Bytes* DeviceRows::latest(const LaneState& lane, DeviceRowName name) const {
  const Slot* const slot = find_slot(lane.lane(), owner_of(name));
  const Pending* pending = nullptr;
  if (slot != nullptr && name.kind == DeviceRowKind::state) {
    if (slot->state.writes != 0) pending = &slot->state;
  } else if (slot != nullptr) {
    const auto found = slot->others.find(Key{name.kind, name.id});
    if (found != slot->others.end()) pending = &found->second;
  }
  if (pending == nullptr) return lane.devices().find(name);
  return pending->value.empty() ? nullptr : &pending->value;
}

DeviceRows::Pending& DeviceRows::begin_write(LaneId lane, DeviceRowName name) {
  Slot& slot = pending_[lane][Bytes{owner_of(name)}];
  Pending& pending =
      name.kind == DeviceRowKind::state ? slot.state : slot.others[{name.kind, Bytes{name.id}}];
  ++pending.writes;
  return pending;
}

void DeviceRows::put(LaneState& lane, DeviceRowName name, Bytes value, UnitDraft& unit) {
  begin_write(lane.lane(), name).value = value;
  if (name.kind == DeviceRowKind::state && value.empty())
    changes_.void_changes(lane, name.id, unit);
  unit.add(lane, storage::device_row_body(name, std::move(value)));
}

void DeviceRows::change_state(LaneState& lane, BytesView row, const storage::StateChange& change,
                              UnitDraft& unit) {
  Bytes changed = spare_states_.take();
  const storage::StateChange::Outcome outcome = change.apply(row, changed);
  NARU_CHECK(outcome == storage::StateChange::Outcome::applied);
  begin_write(lane.lane(), {DeviceRowKind::state, change.device}).value.swap(changed);
  spare_states_.give(std::move(changed));
  changes_.add(lane, change, unit);
}

std::size_t DeviceRows::count(const LaneState& lane, DeviceRowKind kind) const {
  std::size_t rows = lane.devices().count(kind);
  const auto add = [&](BytesView id, const Pending& pending) {
    if (!pending.value.empty()) ++rows;
    if (lane.devices().find({kind, id}) != nullptr) --rows;
  };
  for (const auto& [device, slot] : pending_[lane.lane()]) {
    if (kind == DeviceRowKind::state && slot.state.writes != 0) add(device, slot.state);
    for (const auto& [name, pending] : slot.others) {
      if (name.first == kind) add(name.second, pending);
    }
  }
  return rows;
}

std::set<std::pair<DeviceRowKind, Bytes>> DeviceRows::names_of(const LaneState& lane,
                                                               BytesView device) const {
  std::set<std::pair<DeviceRowKind, Bytes>> names;
  const auto add = [&](DeviceRowName name) {
    if (name.device() == device && latest(lane, name) != nullptr) names.emplace(name.kind, name.id);
  };
  lane.devices().each_row([&](DeviceRowName name, const Bytes& /*value*/) { add(name); });
  const Slot* const slot = find_slot(lane.lane(), device);
  if (slot == nullptr) return names;
  add({DeviceRowKind::state, device});
  for (const auto& [name, pending] : slot->others) add({name.first, name.second});
  return names;
}

std::size_t DeviceRows::pending_documents(LaneId lane, BytesView device) const {
  const Slot* const slot = find_slot(lane, device);
  if (slot == nullptr) return 0;
  std::size_t writes = slot->state.writes;
  for (const auto& [name, pending] : slot->others) {
    if (name.first == DeviceRowKind::shadow) writes += pending.writes;
  }
  return writes;
}

const Bytes* DeviceRows::result_of(LaneId lane, const storage::StatesChanged& record) const {
  const storage::StateChange change = storage::StateChange::first_of(record.changes);
  const Slot* const slot = change.version == 0 ? nullptr : find_slot(lane, change.device);
  return slot != nullptr && slot->state.writes == 1 ? &slot->state.value : nullptr;
}

void DeviceRows::settle(LaneId lane, DeviceRowName name) {
  TextMap<Slot>& slots = pending_[lane];
  const auto found = slots.find(owner_of(name));
  if (found == slots.end()) return;
  auto& [state, others] = found->second;
  if (name.kind == DeviceRowKind::state && state.writes != 0) {
    if (--state.writes == 0) spare_states_.give(std::exchange(state.value, {}));
  } else if (const auto row = others.find(Key{name.kind, name.id}); row != others.end()) {
    if (--row->second.writes == 0) others.erase(row);
  }
  if (state.writes == 0 && others.empty()) slots.erase(found);
}

}  // namespace naru::broker
