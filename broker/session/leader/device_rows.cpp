// broker/session/leader/device_rows.cpp
#include "broker/session/leader/device_rows.hpp"

namespace naru::broker {

const Bytes* DeviceRows::latest(const LaneState& lane, DeviceRowName name) const {
  const DeviceSlot* const slot = lane.devices().find_slot(name.owner());
  return slot == nullptr ? nullptr : latest(lane, *slot, name);
}

const Bytes* DeviceRows::latest(const LaneState& lane, const DeviceSlot& slot, DeviceRowName name) {
  const PendingRows::Row* const row = slot.pending ? slot.pending->find(name) : nullptr;
  if (row == nullptr) return lane.devices().find(slot, name);
  return row->value.empty() ? nullptr : &row->value;
}

PendingRows::Row& DeviceRows::begin_write(DeviceSlot& slot, DeviceRowName name) {
  if (!slot.pending) slot.pending = spares_.take();
  if (!slot.pending) slot.pending = std::make_unique<PendingRows>();
  PendingRows::Row& row = name.kind == DeviceRowKind::state
                              ? slot.pending->state
                              : slot.pending->others[{name.kind, Bytes{name.id}}];
  ++row.writes;
  return row;
}

void DeviceRows::recount(const LaneState& lane, const DeviceSlot& slot, DeviceRowName name,
                         PendingRows::Row& row) {
  const int committed = lane.devices().find(slot, name) != nullptr ? 1 : 0;
  const int added = row.writes == 0 ? 0 : (row.value.empty() ? 0 : 1) - committed;
  if (added != row.added) added_[lane.lane()][name.kind] += added - std::exchange(row.added, added);
}

void DeviceRows::put(LaneState& lane, DeviceRowName name, Bytes value, UnitDraft& unit) {
  DeviceSlot& slot = lane.devices().find_or_add(name.owner());
  PendingRows::Row& row = begin_write(slot, name);
  row.value = value;
  recount(lane, slot, name, row);
  if (name.kind == DeviceRowKind::state && value.empty())
    changes_.void_changes(lane, name.id, unit);
  unit.add(lane, storage::device_row_body(name, std::move(value)));
}

void DeviceRows::change_state(LaneState& lane, DeviceSlot& slot, const storage::StateChange& change,
                              UnitDraft& unit) {
  const DeviceRowName name{DeviceRowKind::state, change.device};
  const Bytes* const state = latest(lane, slot, name);
  NARU_CHECK(state != nullptr);
  const storage::StateChange::Outcome outcome = change.apply(*state, changed_);
  NARU_CHECK(outcome == storage::StateChange::Outcome::applied);
  begin_write(slot, name).value.swap(changed_);
  changes_.add(lane, change, unit);
}

std::size_t DeviceRows::count(const LaneState& lane, DeviceRowKind kind) const {
  const auto committed = static_cast<std::ptrdiff_t>(lane.devices().count(kind));
  return static_cast<std::size_t>(committed + added_[lane.lane()][kind]);
}

std::set<std::pair<DeviceRowKind, Bytes>> DeviceRows::names_of(const LaneState& lane,
                                                               BytesView device) const {
  std::set<std::pair<DeviceRowKind, Bytes>> names;
  const auto add = [&](DeviceRowName name) {
    if (latest(lane, name) != nullptr) names.emplace(name.kind, name.id);
  };
  lane.devices().each_row_of(device,
                             [&](DeviceRowName name, const Bytes& /*value*/) { add(name); });
  const DeviceSlot* const slot = lane.devices().find_slot(device);
  if (slot == nullptr || !slot->pending) return names;
  add({DeviceRowKind::state, device});
  for (const auto& [name, row] : slot->pending->others) add({name.first, name.second});
  return names;
}

std::size_t DeviceRows::pending_documents(LaneId lane, BytesView device) const {
  const LaneState* const led = context_.lanes[lane].get();
  const DeviceSlot* const slot = led != nullptr ? led->devices().find_slot(device) : nullptr;
  if (slot == nullptr || !slot->pending) return 0;
  std::size_t writes = slot->pending->state.writes;
  for (const auto& [name, row] : slot->pending->others) {
    if (name.first == DeviceRowKind::shadow) writes += row.writes;
  }
  return writes;
}

void DeviceRows::settle(LaneState& lane, DeviceRowName name) {
  constexpr std::size_t spare_state_bytes_max = 4'096;
  DeviceSlot* const slot = lane.devices().find_slot(name.owner());
  PendingRows::Row* const row =
      slot != nullptr && slot->pending ? slot->pending->find(name) : nullptr;
  if (row == nullptr) return;
  PendingRows& pending = *slot->pending;
  --row->writes;
  recount(lane, *slot, name, *row);
  if (row->writes == 0 && row != &pending.state)
    pending.others.erase(pending.others.find(PendingRows::Key{name.kind, name.id}));
  if (!pending.empty()) return;
  if (pending.state.value.capacity() > spare_state_bytes_max) Bytes{}.swap(pending.state.value);
  spares_.give(std::move(slot->pending));
  lane.devices().erase_if_empty(name.owner(), *slot);
}

}  // namespace naru::broker
