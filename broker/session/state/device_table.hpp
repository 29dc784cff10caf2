// broker/session/state/device_table.hpp
//
// DeviceTable has the committed rows of a lane's devices, ordered by device id. A client that has
// only a session is listed too, so that a page of devices needs one seek.
//
// A leader applies each state change at once. A replica defers the changes, since a compaction
// usually makes them obsolete before anything reads its states.
//
// No IO. A value, owned by LaneState. The lane's leader bounds the number of rows.
#pragma once

#include <map>
#include <utility>
#include "storage/tables/lane_rows.hpp"
#include "storage/tables/state_changes.hpp"

namespace naru::broker {

using storage::DeviceRowKind;
using storage::DeviceRowName;

class DeviceTable {
 public:
  // An entry exists as long as one of its members is set.
  struct Device {
    Bytes presence, state;  // Encoded; empty if there is no such row.
    std::uint32_t other_rows = 0;
    bool has_client = false;   // Set while LaneState::clients() has this id.
    bool has_changes = false;  // Set while `state` is newer than its stored row.
  };
  struct ChangeLog {
    std::uint64_t last = 0;       // The newest change's number. If it is 0, none is stored.
    std::size_t bytes = 0;        // Of the changes since the log was last cut.
    std::size_t state_bytes = 0;  // Of the states that have changes.
  };
  using Devices = std::map<Bytes, Device, std::less<>>;
  using Rows = std::map<Bytes, Bytes, std::less<>>;  // By id.

  // Returns null if there is no such row. The row's next change invalidates the pointer.
  const Bytes* find(DeviceRowName name) const;
  // An empty value deletes the row.
  void put(DeviceRowName name, BytesView value);
  void set_client(BytesView id, bool has_client);

  // Returns false if a change does not fit its state. REQUIRES: none is deferred.
  bool apply(std::span<const storage::StatesChanged> records);
  // The same for one change, whose result the leader has kept. REQUIRES: the device has a state.
  void apply(const storage::StatesChanged& record, BytesView result);
  void apply(const storage::StatesCompacted& record);
  // States are outdated until apply_deferred().
  void defer(storage::StatesChanged record);
  void apply_deferred();
  const ChangeLog& change_log() const { return log_; }

  const Devices& devices() const { return devices_; }
  std::size_t count(DeviceRowKind kind) const;
  // REQUIRES: the kind is neither presence nor state.
  const Rows& rows_of(DeviceRowKind kind) const;
  // Returns the names of the device's shadows or commands that have a row of this kind.
  std::vector<BytesView> names_under(DeviceRowKind kind, BytesView device) const;

  // Calls visit(name, value) for each row.
  template <class Visitor>
  void each_row(const Visitor& visit) const {
    for (const auto& [id, device] : devices_) {
      if (!device.presence.empty())
        visit(DeviceRowName{DeviceRowKind::presence, id}, device.presence);
      if (!device.state.empty()) visit(DeviceRowName{DeviceRowKind::state, id}, device.state);
    }
    for (const auto& [kind, rows] : others_) {
      for (const auto& [id, value] : rows) visit(DeviceRowName{kind, id}, value);
    }
  }

 private:
  Devices::iterator find_or_add(BytesView id);
  void erase_if_empty(Devices::iterator device);
  void note_logged(const storage::StatesChanged& record);
  bool apply_all(std::span<const storage::StatesChanged> records);
  bool apply(const storage::StateChange& change);
  void set_state(Device& device, BytesView value, bool has_changes);

  Devices devices_;
  std::size_t presence_rows_ = 0, state_rows_ = 0;
  std::map<DeviceRowKind, Rows> others_;
  ChangeLog log_;
  std::vector<storage::StatesChanged> deferred_;
  std::size_t deferred_bytes_ = 0;
};

}  // namespace naru::broker
