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
  const bool has_cluster_time =
      settings.cluster.is_replicated && settings.cluster.is_above_base_format();
  return (has_cluster_time && start_.counts_downtime_automatically) ||
         (settings.doubts_downtime && is_from_earlier_run(command));
}

CommandHolds::Reason CommandHolds::reason(const LaneState& lane, const CommandRow& command) const {
  if (has_ended(state_of(command))) return Reason::none;
  if (has_hold_row(lane, command)) return Reason::restore;
  const bool may_be_sent = start_.doubts_clock && state_of(command) <= CommandState::delivered;
  return may_be_sent && names_.contains({command.device, command.id}) ? Reason::clock
                                                                      : Reason::none;
}

void CommandHolds::erase_mark(LaneState& lane, const CommandRow& command, UnitDraft& unit) {
  if (has_hold_row(lane, command))
    rows_.put(lane, {DeviceRowKind::hold, name_in(command.device, command.id)}, {}, unit);
}

void CommandHolds::inherit(const LaneState& lane, const CommandRow& command) {
  if (has_ended(state_of(command))) return;
  const std::size_t before = names_.size();
  if (has_hold_row(lane, command) || (start_.doubts_clock && is_from_earlier_run(command)))
    names_.emplace(command.device, command.id);
  count_change(before);
}

void CommandHolds::note(const LaneState& lane, const CommandRow& command) {
  const std::size_t before = names_.size();
  if (before == 0 || has(lane, command)) return;
  names_.erase({command.device, command.id});
  count_change(before);
}

void CommandHolds::forget(LaneId lane) {
  const std::size_t before = names_.size();
  std::erase_if(names_, [lane](const auto& each) { return cluster::lane_of(each.first) == lane; });
  count_change(before);
}

void CommandHolds::count_change(std::size_t before) const {
  if (start_.held != nullptr && names_.size() != before) *start_.held += names_.size() - before;
}

}  // namespace naru::broker
