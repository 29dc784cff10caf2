// broker/session/leader/command_holds.cpp
#include "broker/session/leader/command_holds.hpp"

#include "storage/tables/schema.hpp"

namespace naru::broker {

namespace {

bool has_hold_row(const LaneState& lane, const CommandRow& command) {
  return lane.devices().count(DeviceRowKind::hold) != 0 &&
         lane.devices().find({DeviceRowKind::hold, name_in(command.device, command.id)}) != nullptr;
}

}  // namespace

CommandHolds::CommandHolds(LaneContext& context, DeviceRows& rows)
    : rows_(rows), names_(context.leading) {
  context.leading.add_index([this](LaneId lane) { count_change(-std::ssize(names_[lane])); });
}

storage::Body CommandHolds::record_of_hold(const CommandRow& command, WallMillis backup_at) {
  return storage::device_row_body({DeviceRowKind::hold, name_in(command.device, command.id)},
                                  storage::encode_row(HoldRow{backup_at}));
}

// The expiry is known in both times, which dates the first step in store time. A crash loses up to
// a second of store time, so a command can seem to be that much younger than the start.
bool CommandHolds::is_from_earlier_run(const CommandRow& command) const {
  constexpr std::int64_t unsaved_max = 1'100;
  const StoreMillis created_at =
      command.expires_at - (command.expires_wall - command.steps.front().at);
  const StoreMillis started_at = start_.at + (start_.missed != nullptr ? start_.missed->load() : 0);
  return static_cast<std::int64_t>(created_at - started_at) <= unsaved_max;
}

bool CommandHolds::may_be_overdue(const CommandRow& command, const ShardSettings& settings) const {
  const bool is_decided =
      is_clock_trusted_ && names_.of(command.device).contains({command.device, command.id});
  // Also after a start that has counted its downtime, because the run before it may not have.
  return is_decided || (start_.counts_downtime_automatically &&
                        (settings.cluster.is_replicated || is_from_earlier_run(command)));
}

CommandHolds::Reason CommandHolds::reason(const LaneState& lane, const CommandRow& command) const {
  if (has_ended(state_of(command))) return Reason::none;
  if (has_hold_row(lane, command)) return Reason::restore;
  const bool may_be_sent = start_.doubts_clock && state_of(command) <= CommandState::delivered;
  if (may_be_sent && names_[lane.lane()].contains({command.device, command.id}))
    return Reason::clock;
  return find_pause(lane, command).value_or(PauseRow{}).is_paused ? Reason::pause : Reason::none;
}

std::optional<PauseRow> CommandHolds::find_pause(const LaneState& lane, const CommandRow& command) {
  if (lane.devices().count(DeviceRowKind::pause) == 0) return std::nullopt;
  const Bytes* const stored =
      lane.devices().find({DeviceRowKind::pause, name_in(command.device, command.id)});
  if (stored == nullptr) return std::nullopt;
  PauseRow row;
  return storage::decode_row(*stored, row) ? row : PauseRow{true};
}

void CommandHolds::set_paused(LaneState& lane, const CommandRow& command, bool is_paused,
                              UnitDraft& unit) {
  const Bytes name = name_in(command.device, command.id);
  Bytes value = storage::encode_row(PauseRow{is_paused});
  const Bytes* const latest = rows_.latest(lane, {DeviceRowKind::pause, name});
  if (latest == nullptr ? is_paused : *latest != value)
    rows_.put(lane, {DeviceRowKind::pause, name}, std::move(value), unit);
}

void CommandHolds::erase_pause(LaneState& lane, const CommandRow& command, UnitDraft& unit) {
  const Bytes name = name_in(command.device, command.id);
  if (rows_.latest(lane, {DeviceRowKind::pause, name}) != nullptr)
    rows_.put(lane, {DeviceRowKind::pause, name}, {}, unit);
}

void CommandHolds::erase_mark(LaneState& lane, const CommandRow& command, UnitDraft& unit) {
  if (has_hold_row(lane, command))
    rows_.put(lane, {DeviceRowKind::hold, name_in(command.device, command.id)}, {}, unit);
}

void CommandHolds::inherit(const LaneState& lane, const CommandRow& command) {
  if (has_ended(state_of(command))) return;
  const bool is_held =
      has_hold_row(lane, command) || (start_.doubts_clock && is_from_earlier_run(command));
  if (is_held && names_[lane.lane()].emplace(command.device, command.id).second) count_change(1);
}

void CommandHolds::note(const LaneState& lane, const CommandRow& command) {
  Names& held = names_[lane.lane()];
  if (held.empty() || has(lane, command)) return;
  if (held.erase({command.device, command.id}) != 0) count_change(-1);
}

CommandHolds::Names CommandHolds::names() const {
  Names all;
  names_.each([&](const Names& of_lane) { all.insert(of_lane.begin(), of_lane.end()); });
  return all;
}

Bytes CommandHolds::find_any_device() const {
  Bytes device;
  names_.each([&](const Names& of_lane) {
    if (device.empty() && !of_lane.empty()) device = of_lane.begin()->first;
  });
  return device;
}

void CommandHolds::count_change(std::ptrdiff_t change) const {
  if (start_.held != nullptr) *start_.held += static_cast<std::size_t>(change);
}

}  // namespace naru::broker
