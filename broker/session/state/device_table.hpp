// broker/session/state/device_table.hpp
//
// DeviceTable has the committed rows of a lane's devices, ordered by device id. A client that has
// only a session is listed too, so that a page of devices needs one seek.
//
// No IO. A value, owned by LaneState. The lane's leader bounds the number of rows.
#pragma once

#include <map>
#include <utility>
#include "storage/tables/lane_rows.hpp"

namespace naru::broker {

using storage::DeviceRowKind;
using storage::DeviceRowName;

class DeviceTable {
 public:
  // An entry exists as long as one of its members is set.
  struct Device {
    Bytes presence, state;  // Encoded; empty if there is no such row.
    std::uint32_t other_rows = 0;
    bool has_client = false;  // Set while LaneState::clients() has this id.
  };
  using Devices = std::map<Bytes, Device, std::less<>>;

  // Returns null if there is no such row. The row's next change invalidates the pointer.
  const Bytes* find(DeviceRowName name) const;
  // An empty value deletes the row.
  void put(DeviceRowName name, BytesView value);
  void set_client(BytesView id, bool has_client);

  const Devices& devices() const { return devices_; }
  std::size_t count(DeviceRowKind kind) const;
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

  Devices devices_;
  std::size_t presence_rows_ = 0, state_rows_ = 0;
  std::map<DeviceRowKind, std::map<Bytes, Bytes, std::less<>>> others_;  // By kind and id.
};

}  // namespace naru::broker
