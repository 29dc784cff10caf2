// broker/session/leader/device_rows.hpp
//
// DeviceRows writes the rows of the lanes' device tables. A leader decides on latest(), which
// includes the writes that are not committed yet. A device has one slot for those.
//
// No IO. Used on one shard. Owned by LaneParts. Its callers bound the number of rows.
#pragma once

#include <map>
#include <set>
#include <utility>
#include "broker/session/leader/lane_context.hpp"
#include "broker/session/leader/state_change_log.hpp"
#include "storage/base/spares.hpp"

namespace naru::broker {

class DeviceRows {
 public:
  explicit DeviceRows(LaneContext& context) : pending_(context.leading), changes_(context, *this) {}

  // Returns null if there is no such row. A later write invalidates the pointer.
  const Bytes* latest(const LaneState& lane, DeviceRowName name) const;
  // An empty value deletes the row.
  void put(LaneState& lane, DeviceRowName name, Bytes value, UnitDraft& unit);
  // Writes a state as a change to `row`, which is its latest(). It needs Feature::logged_reports.
  void change_state(LaneState& lane, BytesView row, const storage::StateChange& change,
                    UnitDraft& unit);
  StateChangeLog& changes() { return changes_; }
  // Returns the number of rows that latest() finds.
  std::size_t count(const LaneState& lane, DeviceRowKind kind) const;
  // Returns the kind and id of each row of the device that latest() finds. It scans the lane.
  std::set<std::pair<DeviceRowKind, Bytes>> names_of(const LaneState& lane, BytesView device) const;
  // Returns the number of writes of the device's state and shadows that are not settled.
  std::size_t pending_documents(LaneId lane, BytesView device) const;
  // Returns the state after this committed change, or null if later writes have replaced it.
  const Bytes* result_of(LaneId lane, const storage::StatesChanged& record) const;
  // Call when the row's record was applied, or has failed.
  void settle(LaneId lane, DeviceRowName name);
  void shrink_spares() { spare_states_.shrink(); }

 private:
  struct Pending {
    std::size_t writes = 0;
    Bytes value;
  };
  using Key = std::pair<DeviceRowKind, BytesView>;
  struct KeyOrder {
    using is_transparent = void;
    bool operator()(const Key& a, const Key& b) const { return a < b; }
  };

  struct Slot {
    Pending state;  // Unused while it has no writes.
    std::map<std::pair<DeviceRowKind, Bytes>, Pending, KeyOrder> others;
  };

  const Slot* find_slot(LaneId lane, BytesView device) const;
  Pending& begin_write(LaneId lane, DeviceRowName name);

  LaneLocal<TextMap<Slot>> pending_;  // By device.
  Spares<Bytes, 4'096> spare_states_;
  StateChangeLog changes_;
};

}  // namespace naru::broker
