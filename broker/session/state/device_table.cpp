// broker/session/state/device_table.cpp
#include "broker/session/state/device_table.hpp"
#include "storage/base/check.hpp"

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
    set_state(device, value, false);
  } else if (value.empty()) {
    if (others_[name.kind].erase(Bytes{name.id}) != 0) --device.other_rows;
  } else if (others_[name.kind].insert_or_assign(Bytes{name.id}, Bytes{value}).second) {
    ++device.other_rows;
  }
  erase_if_empty(entry);
}

void DeviceTable::set_state(Device& device, BytesView value, bool has_changes) {
  if (std::exchange(device.has_changes, has_changes)) log_.state_bytes -= device.state.size();
  if (has_changes) log_.state_bytes += value.size();
  replace_counted(device.state, value, state_rows_);
}

bool DeviceTable::apply(const storage::StateChange& change) {
  using Outcome = storage::StateChange::Outcome;
  const auto found = devices_.find(change.device);
  if (found == devices_.end()) return false;
  Bytes changed;
  const Outcome outcome = change.apply(found->second.state, changed);
  if (outcome == Outcome::applied) set_state(found->second, changed, true);
  return outcome != Outcome::invalid;
}

bool DeviceTable::apply_all(std::span<const storage::StatesChanged> records) {
  const auto changes = storage::parse_state_changes(records);
  if (!changes) return false;
  bool is_valid = true;
  for (const storage::StateChange& each : *changes) is_valid = apply(each) && is_valid;
  return is_valid;
}

void DeviceTable::note_logged(const storage::StatesChanged& record) {
  log_.last = record.number;
  log_.bytes += record.changes.size();
}

void DeviceTable::apply(const storage::StatesCompacted& record) {
  for (const auto& [id, value] : record.states) put({DeviceRowKind::state, id}, value);
  if (record.through == 0) return;
  std::erase_if(deferred_,
                [&](const storage::StatesChanged& each) { return each.number <= record.through; });
  log_.bytes = deferred_bytes_ = 0;
  for (const storage::StatesChanged& each : deferred_) deferred_bytes_ += each.changes.size();
}

void DeviceTable::defer(storage::StatesChanged record) {
  constexpr std::size_t bytes_per_state = 1'536, states_max = 96;
  note_logged(record);
  deferred_bytes_ += record.changes.size();
  deferred_.push_back(std::move(record));
  if (deferred_bytes_ > bytes_per_state * std::min(state_rows_, states_max)) apply_deferred();
}

void DeviceTable::apply_deferred() {
  deferred_bytes_ = 0;
  const bool fits = apply_all(std::exchange(deferred_, {}));
  NARU_CHECK(fits);  // Otherwise this replica has diverged, and guards would read stale values.
}

bool DeviceTable::apply(std::span<const storage::StatesChanged> records) {
  for (const storage::StatesChanged& each : records) note_logged(each);
  return apply_all(records);
}

void DeviceTable::apply(const storage::StatesChanged& record, BytesView result) {
  note_logged(record);
  const auto found = devices_.find(storage::StateChange::first_of(record.changes).device);
  NARU_CHECK(found != devices_.end() && !result.empty());
  set_state(found->second, result, true);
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
  const auto& [presence, state, other_rows, has_client, has_changes] = device->second;
  if (presence.empty() && state.empty() && other_rows == 0 && !has_client) devices_.erase(device);
}

const DeviceTable::Rows& DeviceTable::rows_of(DeviceRowKind kind) const {
  static const Rows none;
  const auto found = others_.find(kind);
  return found != others_.end() ? found->second : none;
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
