// broker/session/state/device_table.hpp
//
// DeviceTable has the slots and the committed rows of a lane's devices. A hash index finds a slot,
// and the slots are ordered by id, so that a page of devices needs one seek.
//
// A leader applies each state change at once. A replica defers the changes, since a compaction
// usually makes them obsolete before anything reads its states.
//
// The rows that belong to a command last as long as it does, so they are in a PagedMap.
//
// Reads and writes through PageStore only. Owned by LaneState. The lane's leader bounds the number
// of rows.
#pragma once

#include <boost/unordered/unordered_flat_set.hpp>
#include <map>
#include <ranges>
#include <utility>

#include "broker/session/state/device_slot.hpp"
#include "broker/text/text_map.hpp"
#include "storage/tables/paged_map.hpp"
#include "storage/tables/state_changes.hpp"

namespace naru::broker {

class DeviceTable {
 public:
  struct ChangeLog {
    std::uint64_t last = 0;       // The newest change's number. If it is 0, none is stored.
    std::size_t bytes = 0;        // Of the changes since the log was last cut.
    std::size_t state_bytes = 0;  // Of the states that have changes.
  };
  using Devices = std::map<Bytes, DeviceSlot, std::less<>>;
  using Rows = std::map<Bytes, Bytes, std::less<>>;  // By id.

  using RowVisitor = std::function<void(DeviceRowName, const Bytes&)>;

  explicit DeviceTable(storage::PageStore* pages = nullptr) : of_commands_(pages) {}
  DeviceTable(const DeviceTable&) = delete;
  DeviceTable(DeviceTable&&) = default;
  DeviceTable& operator=(const DeviceTable&) = delete;
  DeviceTable& operator=(DeviceTable&&) = default;
  ~DeviceTable() = default;
  // Returns a table with the same rows and changes, and without clients or pending writes.
  DeviceTable copy_rows() const;

  // A slot keeps its address until it is erased.
  DeviceSlot* find_slot(BytesView id);
  const DeviceSlot* find_slot(BytesView id) const;
  DeviceSlot& find_or_add(BytesView id);
  void erase_if_empty(BytesView id, const DeviceSlot& slot);

  // Each returns null if there is no such row. The row's next change invalidates the pointer.
  // For a row of a command, so does the next search for such a row.
  const Bytes* find(DeviceRowName name) const;
  const Bytes* find(const DeviceSlot& slot, DeviceRowName name) const;
  // An empty value deletes the row.
  void put(DeviceRowName name, BytesView value);

  Client& find_or_add_client(BytesView id);
  void erase_client(BytesView id);
  std::size_t client_count() const { return client_count_; }
  // Returns pairs of id and Client, in the order of the ids.
  auto clients() const {
    using Entry = Devices::value_type;
    return devices_ | std::views::filter([](const Entry& each) { return !!each.second.client; }) |
           std::views::transform([](const Entry& each) {
             return std::pair<const Bytes&, Client&>{each.first, *each.second.client};
           });
  }

  // Each returns false if a change does not fit its state. REQUIRES: none is deferred.
  bool apply(std::span<const storage::StatesChanged> records);
  bool apply(const storage::StatesChanged& record);
  void apply(const storage::StatesCompacted& record);
  // States are outdated until apply_deferred().
  void defer(storage::StatesChanged record);
  void apply_deferred();
  const ChangeLog& change_log() const { return log_; }

  // It includes the slots that have only pending writes.
  const Devices& devices() const { return devices_; }
  std::size_t count(DeviceRowKind kind) const;
  // REQUIRES: the kind is neither presence nor state, and not that of a command.
  const Rows& rows_of(DeviceRowKind kind) const;
  // Returns the names of the device's shadows that have a row of this kind.
  std::vector<BytesView> names_under(DeviceRowKind kind, BytesView device) const;

  void each_row(const RowVisitor& visit) const;
  // Visits the rows whose DeviceRowName::device() is this one.
  void each_row_of(BytesView device, const RowVisitor& visit) const;
  // Returns about how much memory the table takes without its clients. It visits every device.
  std::size_t memory() const;

 private:
  struct SlotHash : TextHash {
    using TextHash::operator();
    std::size_t operator()(Devices::iterator slot) const { return (*this)(slot->first); }
  };
  struct SlotEqual {
    using is_transparent = void;
    bool operator()(Devices::iterator a, Devices::iterator b) const { return a == b; }
    bool operator()(BytesView id, Devices::iterator slot) const { return id == slot->first; }
  };

  void put_of_command(DeviceSlot& slot, DeviceRowName name, BytesView value);
  void note_logged(const storage::StatesChanged& record);
  bool apply_all(std::span<const storage::StatesChanged> records);
  bool apply(const storage::StateChange& change);
  void set_state(DeviceSlot& slot, BytesView value, bool has_changes);

  Devices devices_;
  boost::unordered_flat_set<Devices::iterator, SlotHash, SlotEqual> index_;  // Of all devices_.
  std::size_t presence_rows_ = 0, state_rows_ = 0, client_count_ = 0;
  std::map<DeviceRowKind, Rows> others_;
  storage::PagedMap of_commands_;  // By id, zero, kind.
  std::map<DeviceRowKind, std::size_t> command_rows_;
  mutable Bytes found_;  // The row of a command that find() has returned.
  ChangeLog log_;
  std::vector<storage::StatesChanged> deferred_;
  std::size_t deferred_bytes_ = 0;
};

}  // namespace naru::broker
