// broker/session/state/device_table.cpp
#include "broker/session/state/device_table.hpp"
#include "storage/base/check.hpp"

namespace naru::broker {

namespace {

// Returns the capacity that a string of this size has for free: malloc rounds up to 16 bytes, of
// which 8 are its header and one ends the string.
std::size_t rounded_capacity(std::size_t size) { return (size + 9 + 15) / 16 * 16 - 9; }

void replace_counted(Bytes& row, BytesView value, std::size_t& count) {
  if (row.empty()) ++count;
  if (value.empty()) --count;
  // Assigning would double the capacity of a row that grows, and keep that of one that shrinks.
  if (value.size() > row.capacity() || value.size() < row.capacity() / 2) {
    Bytes{}.swap(row);
    if (value.size() > row.capacity()) row.reserve(rounded_capacity(value.size()));
  }
  row = value;
}

// A row of the kind `mapped` ends with its open command.
bool belongs_to_command(DeviceRowKind kind) {
  using enum DeviceRowKind;
  constexpr std::array kinds{sender,        mqtt_sender,       guard,
                             waiting_guard, timed_guard,       hold,
                             pause,         measurement_times, offline_choice};
  return std::ranges::count(kinds, kind) != 0;
}

Bytes paged_key_of(DeviceRowName name) {
  return Bytes{name.id} + '\0' + static_cast<char>(name.kind);
}

DeviceRowName name_of_paged(BytesView key) {
  return {static_cast<DeviceRowKind>(key.back()), key.substr(0, key.size() - 2)};
}

void visit_slot(BytesView id, const DeviceSlot& slot, const DeviceTable::RowVisitor& visit) {
  if (!slot.presence.empty()) visit({DeviceRowKind::presence, id}, slot.presence);
  if (!slot.state.empty()) visit({DeviceRowKind::state, id}, slot.state);
}

}  // namespace

DeviceTable DeviceTable::copy_rows() const {
  DeviceTable copy;
  copy.index_.reserve(devices_.size());
  for (const auto& [id, slot] : devices_) {
    if (!slot.has_rows()) continue;
    copy.index_.insert(copy.devices_.emplace_hint(
        copy.devices_.end(), id,
        DeviceSlot{slot.presence, slot.state, {}, {}, slot.other_rows, slot.has_changes}));
  }
  copy.presence_rows_ = presence_rows_;
  copy.state_rows_ = state_rows_;
  copy.others_ = others_;
  copy.of_commands_ = of_commands_;
  copy.command_rows_ = command_rows_;
  copy.log_ = log_;
  copy.deferred_ = deferred_;
  copy.deferred_bytes_ = deferred_bytes_;
  return copy;
}

DeviceSlot* DeviceTable::find_slot(BytesView id) {
  const auto found = index_.find(id);
  return found == index_.end() ? nullptr : &(*found)->second;
}

const DeviceSlot* DeviceTable::find_slot(BytesView id) const {
  const auto found = index_.find(id);
  return found == index_.end() ? nullptr : &(*found)->second;
}

DeviceSlot& DeviceTable::find_or_add(BytesView id) {
  if (DeviceSlot* const slot = find_slot(id)) return *slot;
  const auto added = devices_.emplace(id, DeviceSlot{}).first;
  index_.insert(added);
  return added->second;
}

void DeviceTable::erase_if_empty(BytesView id, const DeviceSlot& slot) {
  if (!slot.empty()) return;
  const auto found = index_.find(id);
  const auto entry = *found;
  index_.erase(found);
  devices_.erase(entry);
}

const Bytes* DeviceTable::find(DeviceRowName name) const {
  const DeviceSlot* const slot = find_slot(name.owner());
  return slot == nullptr ? nullptr : find(*slot, name);
}

const Bytes* DeviceTable::find(const DeviceSlot& slot, DeviceRowName name) const {
  if (name.is_in_slot()) {
    const Bytes& row = name.kind == DeviceRowKind::state ? slot.state : slot.presence;
    return row.empty() ? nullptr : &row;
  }
  if (slot.other_rows == 0) return nullptr;
  if (belongs_to_command(name.kind)) {
    if (count(name.kind) == 0) return nullptr;
    std::optional<Bytes> row = of_commands_.find(paged_key_of(name));
    return row ? &(found_ = std::move(*row)) : nullptr;
  }
  const Rows& rows = rows_of(name.kind);
  const auto found = rows.find(name.id);
  return found == rows.end() ? nullptr : &found->second;
}

void DeviceTable::put(DeviceRowName name, BytesView value) {
  DeviceSlot& slot = find_or_add(name.owner());
  if (name.kind == DeviceRowKind::presence) {
    replace_counted(slot.presence, value, presence_rows_);
  } else if (name.kind == DeviceRowKind::state) {
    set_state(slot, value, false);
  } else if (belongs_to_command(name.kind)) {
    put_of_command(slot, name, value);
  } else if (value.empty()) {
    if (others_[name.kind].erase(Bytes{name.id}) != 0) --slot.other_rows;
  } else if (others_[name.kind].insert_or_assign(Bytes{name.id}, Bytes{value}).second) {
    ++slot.other_rows;
  }
  erase_if_empty(name.owner(), slot);
}

void DeviceTable::put_of_command(DeviceSlot& slot, DeviceRowName name, BytesView value) {
  const Bytes key = paged_key_of(name);
  if (value.empty() ? of_commands_.erase(key) : of_commands_.put(key, value)) {
    --slot.other_rows;
    --command_rows_[name.kind];
  }
  if (value.empty()) return;
  ++slot.other_rows;
  ++command_rows_[name.kind];
}

void DeviceTable::each_row(const RowVisitor& visit) const {
  for (const auto& [id, slot] : devices_) visit_slot(id, slot, visit);
  for (const auto& [kind, rows] : others_) {
    for (const auto& [id, value] : rows) visit({kind, id}, value);
  }
  of_commands_.each_from({}, [&](BytesView key, BytesView value) {
    visit(name_of_paged(key), Bytes{value});
    return true;
  });
}

// The ids that have this device are the device itself, and directly after it those with a zero.
void DeviceTable::each_row_of(BytesView device, const RowVisitor& visit) const {
  const auto of_device = [device](const auto& by_id) {
    return std::ranges::subrange{by_id.lower_bound(device),
                                 by_id.lower_bound(Bytes{device} + '\1')};
  };
  for (const auto& [id, slot] : of_device(devices_)) visit_slot(id, slot, visit);
  for (const auto& [kind, rows] : others_) {
    for (const auto& [id, value] : of_device(rows)) visit({kind, id}, value);
  }
  of_commands_.each_from(device, [&](BytesView key, BytesView value) {
    const DeviceRowName name = name_of_paged(key);
    if (name.device() == device) visit(name, Bytes{value});
    return name.device() == device;
  });
}

std::size_t DeviceTable::memory() const {
  constexpr std::size_t node_bytes = 64;  // The links of a tree's node, and the allocator's share.
  std::size_t bytes = of_commands_.memory() + deferred_bytes_;
  for (const auto& [id, slot] : devices_)
    bytes += node_bytes + sizeof(Devices::value_type) + slot.presence.size() + slot.state.size();
  for (const auto& [kind, rows] : others_) {
    for (const auto& [id, value] : rows)
      bytes += node_bytes + sizeof(Rows::value_type) + value.size();
  }
  return bytes;
}

Client& DeviceTable::find_or_add_client(BytesView id) {
  std::unique_ptr<Client>& client = find_or_add(id).client;
  if (client) return *client;
  ++client_count_;
  client = std::make_unique<Client>();
  return *client;
}

void DeviceTable::erase_client(BytesView id) {
  DeviceSlot* const slot = find_slot(id);
  if (slot == nullptr || !slot->client) return;
  --client_count_;
  slot->client.reset();
  erase_if_empty(id, *slot);
}

void DeviceTable::set_state(DeviceSlot& slot, BytesView value, bool has_changes) {
  if (std::exchange(slot.has_changes, has_changes)) log_.state_bytes -= slot.state.size();
  if (has_changes) log_.state_bytes += value.size();
  replace_counted(slot.state, value, state_rows_);
}

bool DeviceTable::apply(const storage::StateChange& change) {
  using Outcome = storage::StateChange::Outcome;
  DeviceSlot* const slot = find_slot(change.device);
  if (slot == nullptr) return false;
  Bytes changed;
  const Outcome outcome = change.apply(slot->state, changed);
  if (outcome == Outcome::applied) set_state(*slot, changed, true);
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

// A leader's record has one change, and the slot has its result unless a later write has replaced
// that. The result is copied, since its buffer is much larger than the state.
bool DeviceTable::apply(const storage::StatesChanged& record) {
  note_logged(record);
  const storage::StateChange change = storage::StateChange::first_of(record.changes);
  DeviceSlot* const slot = change.version == 0 ? nullptr : find_slot(change.device);
  if (slot == nullptr || !slot->pending || slot->pending->state.writes != 1)
    return apply_all(std::span{&record, 1});
  set_state(*slot, slot->pending->state.value, true);
  return true;
}

const DeviceTable::Rows& DeviceTable::rows_of(DeviceRowKind kind) const {
  static const Rows none;
  const auto found = others_.find(kind);
  return found != others_.end() ? found->second : none;
}

std::size_t DeviceTable::count(DeviceRowKind kind) const {
  if (kind == DeviceRowKind::presence) return presence_rows_;
  if (kind == DeviceRowKind::state) return state_rows_;
  if (const auto paged = command_rows_.find(kind); paged != command_rows_.end())
    return paged->second;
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
