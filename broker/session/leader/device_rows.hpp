// broker/session/leader/device_rows.hpp
//
// DeviceRows writes the rows of the lanes' device tables. A leader decides on latest(), which
// includes the writes that are not committed yet. Those are in the device's slot.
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
  explicit DeviceRows(LaneContext& context)
      : context_(context), added_(context.leading), changes_(context) {}

  // Each returns null if there is no such row. A later write invalidates the pointer.
  const Bytes* latest(const LaneState& lane, DeviceRowName name) const;
  static const Bytes* latest(const LaneState& lane, const DeviceSlot& slot, DeviceRowName name);
  // An empty value deletes the row.
  void put(LaneState& lane, DeviceRowName name, Bytes value, UnitDraft& unit);
  // Writes a state as a change to its latest().
  void change_state(LaneState& lane, DeviceSlot& slot, const storage::StateChange& change,
                    UnitDraft& unit);
  StateChangeLog& changes() { return changes_; }
  // Returns the number of rows that latest() finds.
  std::size_t count(const LaneState& lane, DeviceRowKind kind) const;
  // Returns the kind and id of each row of the device that latest() finds.
  std::set<std::pair<DeviceRowKind, Bytes>> names_of(const LaneState& lane, BytesView device) const;
  // Returns the number of writes of the device's state and shadows that are not settled.
  std::size_t pending_documents(LaneId lane, BytesView device) const;
  // Call when the row's record was applied, or has failed.
  void settle(LaneState& lane, DeviceRowName name);
  void shrink_spares() { spares_.shrink(); }

 private:
  PendingRows::Row& begin_write(DeviceSlot& slot, DeviceRowName name);
  void recount(const LaneState& lane, const DeviceSlot& slot, DeviceRowName name,
               PendingRows::Row& row);

  const LaneContext& context_;
  LaneLocal<std::map<DeviceRowKind, std::ptrdiff_t>> added_;  // Sums of PendingRows::Row::added.
  SparePool<std::unique_ptr<PendingRows>> spares_;
  Bytes changed_;  // Reused for the result of each change.
  StateChangeLog changes_;
};

}  // namespace naru::broker
