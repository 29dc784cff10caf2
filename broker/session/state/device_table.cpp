// broker/session/state/device_table.cpp
#include "broker/session/state/device_table.hpp"

namespace naru::broker {

namespace {

void replace_counted(Bytes& row, BytesView value, std::size_t& count) {
  if (row.empty()) ++count;
  if (value.empty()) --count;
  // Assigning would double the capacity of a row that grows, and keep that of one that shrinks.
  if (value.size() > row.capacity() || value.size() < row.capacity() / 2) {
    Bytes{value}.swap(row);
  } else {
    row = value;
  }
}

}  // namespace

const Bytes* DeviceTable::find(DeviceRowName name) const {
  if (name.kind == DeviceRowKind::presence || name.kind == DeviceRowKind::state) {
    const auto found = devices_.find(name.id);
    if (found == devices_.end()) return nullptr;
    const Bytes& row =
        name.kind == DeviceRowKind::state ? found->second.state : found->second.presence;
    return row.empty() ? nullptr : &row;
  }
  const auto rows = others_.find(name.kind);
  if (rows == others_.end()) return nullptr;
  const auto found = rows->second.find(name.id);
  return found == rows->second.end() ? nullptr : &found->second;
}

void DeviceTable::put(DeviceRowName name, BytesView value) {
  const bool is_own = name.kind == DeviceRowKind::presence || name.kind == DeviceRowKind::state;
  const auto entry = find_or_add(is_own ? name.id : name.device());
  Device& device = entry->second;
  if (name.kind == DeviceRowKind::presence) {
    replace_counted(device.presence, value, presence_rows_);
  } else if (name.kind == DeviceRowKind::state) {
    replace_counted(device.state, value, state_rows_);
  } else if (value.empty()) {
    if (others_[name.kind].erase(Bytes{name.id}) != 0) --device.other_rows;
  } else if (others_[name.kind].insert_or_assign(Bytes{name.id}, Bytes{value}).second) {
    ++device.other_rows;
  }
  erase_if_empty(entry);
}

void DeviceTable::set_client(BytesView id, bool has_client) {
  const auto entry = find_or_add(id);
  entry->second.has_client = has_client;
  erase_if_empty(entry);
}

DeviceTable::Devices::iterator DeviceTable::find_or_add(BytesView id) {
  const auto next = devices_.lower_bound(id);
  if (next != devices_.end() && next->first == id) return next;
  return devices_.emplace_hint(next, id, Device{});
}

void DeviceTable::erase_if_empty(Devices::iterator device) {
  const auto& [presence, state, other_rows, has_client] = device->second;
  if (presence.empty() && state.empty() && other_rows == 0 && !has_client) devices_.erase(device);
}

std::size_t DeviceTable::count(DeviceRowKind kind) const {
  if (kind == DeviceRowKind::presence) return presence_rows_;
  if (kind == DeviceRowKind::state) return state_rows_;
  const auto rows = others_.find(kind);
  return rows == others_.end() ? 0 : rows->second.size();
}

std::vector<BytesView> DeviceTable::names_under(DeviceRowKind kind, BytesView device) const {
  std::vector<BytesView> names;
  const auto rows = others_.find(kind);
  if (rows == others_.end()) return names;
  const Bytes prefix = Bytes{device} + '\0';
  for (auto row = rows->second.lower_bound(prefix);
       row != rows->second.end() && row->first.starts_with(prefix); ++row) {
    names.push_back(BytesView{row->first}.substr(prefix.size()));
  }
  return names;
}

}  // namespace naru::broker
