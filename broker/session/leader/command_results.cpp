// broker/session/leader/command_results.cpp
#include "broker/session/leader/command_results.hpp"

#include "broker/session/command/command_ending.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

void CommandResults::note_rejection(LaneState& lane, const CommandRow& command,
                                    const CommandGuard& guard, UnitDraft& unit) {
  MeasurementRow row{{MeasurementTimes{}}};
  for (CommandDelivery* const each : context_.deliveries)
    each->add_guard_times(command.device, guard, row.entries.front());
  rows_.put(lane, {DeviceRowKind::measurement_times, name_in(command.device, command.id)},
            storage::encode_row(row), unit);
}

void CommandResults::forget(LaneState& lane, const CommandRow& command, UnitDraft& unit) {
  const Bytes id = name_in(command.device, command.id);
  const DeviceRowName name{DeviceRowKind::measurement_times, id};
  if (rows_.latest(lane, name) != nullptr) rows_.put(lane, name, {}, unit);
}

std::optional<MeasurementTimes> CommandResults::times_of(const LaneState& lane,
                                                         const CommandRow& command) const {
  MeasurementTimes times;
  const CommandEnding ending = ending_of(command);
  if (command.result.empty() || ending.kind == CommandEnding::Kind::erased_guard) return times;
  if (ending.kind == CommandEnding::Kind::guard) {
    const Bytes* const stored =
        rows_.latest(lane, {DeviceRowKind::measurement_times, name_in(command.device, command.id)});
    MeasurementRow row;
    if (stored == nullptr || !storage::decode_row(*stored, row) || row.entries.empty())
      return std::nullopt;
    times = std::move(row.entries.front());
  }
  if (ending.reported_at) times.add(*ending.reported_at);
  // A step without a result keeps the one before it.
  for (const storage::CommandStep& step : command.steps) {
    if (device_may_report(step.state)) times.add(step.at);
  }
  return times;
}

Bytes CommandResults::event_properties(const LaneState& lane, const CommandRow& command) const {
  MeasurementTimes times = times_of(lane, command).value_or(MeasurementTimes{});
  // A range that erases the command also covers a result that has come after the range.
  if (!times.empty()) times.add(command.created_at);
  return times.as_property();
}

}  // namespace naru::broker
