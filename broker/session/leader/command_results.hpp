// broker/session/leader/command_results.hpp
//
// CommandResults knows when the values in a command's result were measured, so that an erasure can
// find them. A device's result is dated by its steps. A guard's rejection quotes reported values,
// whose times are in a MeasurementRow.
//
// No IO. Used on one shard. Owned by LaneCommands. Bounded by a row for each rejected command.
#pragma once

#include "broker/session/command/command_guard.hpp"
#include "broker/session/leader/device_rows.hpp"

namespace naru::broker {

class CommandResults {
 public:
  CommandResults(LaneContext& context, DeviceRows& rows) : context_(context), rows_(rows) {}

  // Stores the times of the values on which the guard has just failed.
  void note_rejection(LaneState& lane, const CommandRow& command, const CommandGuard& guard,
                      UnitDraft& unit);
  void forget(LaneState& lane, const CommandRow& command, UnitDraft& unit);

  // Returns nothing for a guard's rejection that was stored below format 4.
  std::optional<MeasurementTimes> times_of(const LaneState& lane, const CommandRow& command) const;
  // Returns the properties for the command's event.
  Bytes event_properties(const LaneState& lane, const CommandRow& command) const;

 private:
  LaneContext& context_;
  DeviceRows& rows_;
};

}  // namespace naru::broker
