// broker/session/leader/state_change_log.hpp
//
// StateChangeLog numbers the state changes of the lanes that this shard leads, and keeps their logs
// short. When a lane's log is several times as large as the documents that it has changed, the next
// changes each take some of those documents along, and the last step cuts the log.
//
// No IO. Used on one shard. Owned by DeviceRows.
#pragma once

#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

class StateChangeLog {
 public:
  explicit StateChangeLog(LaneContext& context)
      : settings_(context.settings), units_(context.units), lanes_(context.leading) {}

  // REQUIRES: DeviceRows::latest() has the change.
  void add(LaneState& lane, const storage::StateChange& change, UnitDraft& unit);
  // Call before the device's state is deleted in the same unit.
  void void_changes(LaneState& lane, BytesView device, UnitDraft& unit);
  // Takes a step towards cutting the log through this committed change. Returns true, and adds
  // nothing, once that cut is committed.
  bool cut(LaneState& lane, std::uint64_t through, UnitDraft& unit);
  // Call when the record was applied, or has failed.
  void settle(LaneId lane, const storage::StatesCompacted& record, bool has_failed);

 private:
  struct Compaction {
    std::uint64_t through = 0;  // It makes the changes up to here obsolete; 0 if none is running.
    Bytes next_device;
    bool is_ending = false;  // Set once its last step is submitted.
  };
  struct Lane {
    std::uint64_t last = 0;  // Of the changes that this leader has numbered.
    std::uint64_t cut = 0;   // Of the newest cut that this leader has committed.
    Compaction compaction;
  };

  void compact_step(LaneState& lane, Compaction& compaction, UnitDraft& unit) const;

  const ShardSettings& settings_;
  LaneUnits& units_;
  LaneLocal<Lane> lanes_;
};

}  // namespace naru::broker
