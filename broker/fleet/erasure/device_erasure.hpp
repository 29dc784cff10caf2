// broker/fleet/erasure/device_erasure.hpp
//
// DeviceErasure erases what a device's own lane holds besides stream records. The caller repeats
// step() until is_done(), each time after the previous step is committed. It sends nothing to the
// device, and changes no delta.
//
// No IO. Used on the shard that leads the device's lane. Owned by an API request.
#pragma once

#include <set>

#include "broker/fleet/erasure/erasure_report.hpp"
#include "broker/session/leader/lane_shard.hpp"

namespace naru::broker {

class LaneFleet;

class DeviceErasure {
 public:
  // See ErasedTimes for `late_arrivals`.
  DeviceErasure(storage::ErasureScope scope, std::set<WallMillis> late_arrivals)
      : scope_(std::move(scope)), late_arrivals_(std::move(late_arrivals)) {}

  // Completes `request`. After a failure, the erasure must begin again.
  void step(LaneShard& lanes, LaneFleet& fleet, std::uint64_t request);
  bool is_done() const { return stage_ == Stage::done; }
  bool was_known() const { return was_known_; }
  bool was_connected() const { return was_connected_; }
  const ErasureReport& report() const { return report_; }

 private:
  enum class Stage : std::uint8_t { rows, change_log, done };

  // Returns true if the device's session and commands can be erased now.
  bool prepare(LaneState& lane, LaneParts& parts, UnitDraft& unit);
  void erase_commands(LaneState& lane, LaneParts& parts, UnitDraft& unit);
  // For a command that stays.
  void erase_result(LaneState& lane, LaneParts& parts, const CommandRow& row, UnitDraft& unit);
  void erase_all(LaneState& lane, LaneParts& parts, LaneFleet& fleet, UnitDraft& unit);
  void erase_range(LaneState& lane, LaneParts& parts, LaneFleet& fleet, UnitDraft& unit);

  storage::ErasureScope scope_;
  std::set<WallMillis> late_arrivals_;
  Stage stage_ = Stage::rows;
  std::uint64_t last_change_ = 0;  // The lane's log of state changes must be cut through here.
  bool was_known_ = false, was_connected_ = false;
  ErasureReport report_;
};

}  // namespace naru::broker
