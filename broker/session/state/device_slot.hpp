// broker/session/state/device_slot.hpp
//
// DeviceSlot is what a lane holds for one id: the device's presence and state, its client, and on
// the leader its uncommitted writes. One look-up finds all of them.
//
// No IO. Owned by DeviceTable. Every replica holds one for each offline device.
#pragma once

#include <map>
#include <memory>
#include <utility>

#include "broker/session/state/session.hpp"
#include "storage/tables/lane_rows.hpp"

namespace naru::broker {

using storage::DeviceRowKind;
using storage::DeviceRowName;

// A leader's writes that are not settled. See DeviceRows.
struct PendingRows {
  struct Row {
    std::size_t writes = 0;
    Bytes value;    // Of the newest write; empty if that deletes the row.
    int added = 0;  // What it adds to the number of committed rows: 1, 0 or -1.
  };
  using Key = std::pair<DeviceRowKind, BytesView>;
  struct KeyOrder {
    using is_transparent = void;
    bool operator()(const Key& a, const Key& b) const { return a < b; }
  };

  // Returns null unless the row has writes.
  Row* find(DeviceRowName name) {
    if (name.kind == DeviceRowKind::state) return state.writes != 0 ? &state : nullptr;
    const auto found = others.find(Key{name.kind, name.id});
    return found != others.end() ? &found->second : nullptr;
  }
  bool empty() const { return state.writes == 0 && others.empty(); }

  Row state;  // Unused while it has no writes.
  std::map<std::pair<DeviceRowKind, Bytes>, Row, KeyOrder> others;
};

struct DeviceSlot {
  bool has_rows() const { return !presence.empty() || !state.empty() || other_rows != 0; }
  bool empty() const { return !has_rows() && !client && !pending; }

  Bytes presence, state;  // Committed and encoded; empty if there is no such row.
  std::unique_ptr<Client> client;
  std::unique_ptr<PendingRows> pending;
  std::uint32_t other_rows = 0;  // The number of its committed rows of other kinds.
  bool has_changes = false;      // Set while `state` is newer than its stored row.
  // Set while the last reply that this node has seen as leader came with QoS 0. It is not stored.
  bool replies_with_qos0 = false;
};

}  // namespace naru::broker
