// broker/session/leader/command_results.cpp
#include "broker/session/leader/command_results.hpp"

#include "broker/session/command/late_result.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

constexpr BytesView erased_rejection = R"({"reason":"guard: the values were erased"})";

}  // namespace

void CommandResults::note_rejection(LaneState& lane, const CommandRow& command,
                                    const CommandGuard& guard, UnitDraft& unit) {
  if (!context_.settings.cluster.supports(feature::measurement_times)) return;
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
  if (command.result.empty() || command.result == erased_rejection) return times;
  if (is_guard_rejection(command)) {
    const Bytes* const stored =
        rows_.latest(lane, {DeviceRowKind::measurement_times, name_in(command.device, command.id)});
    MeasurementRow row;
    if (stored == nullptr || !storage::decode_row(*stored, row) || row.entries.empty())
      return std::nullopt;
    times = std::move(row.entries.front());
  }
  if (const auto reported_at = late_result_time(command)) times.add(*reported_at);
  // A step without a result keeps the one before it.
  for (const storage::CommandStep& step : command.steps) {
    if (device_may_report(step.state)) times.add(step.at);
  }
  return times;
}

Bytes CommandResults::event_properties(const LaneState& lane, const CommandRow& command) const {
  if (!context_.settings.cluster.supports(feature::measurement_times)) return {};
  MeasurementTimes times = times_of(lane, command).value_or(MeasurementTimes{});
  // A range that erases the command also covers a result that has come after the range.
  if (!times.empty()) times.add(command.created_at);
  return times.as_property();
}

Bytes CommandResults::erased_result(const CommandRow& command) {
  return Bytes{is_guard_rejection(command) ? erased_rejection : BytesView{}};
}

}  // namespace naru::broker
