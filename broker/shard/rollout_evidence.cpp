// broker/shard/rollout_evidence.cpp
#include "broker/shard/rollout_evidence.hpp"

#include "broker/fleet/firmware/lane_firmware.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/fleet/mapping/mapping.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "broker/session/leader/lane_parts.hpp"

namespace naru::broker {
namespace {

// The later command of a group would have superseded an open one. Firmware comes from campaigns, so
// the device's many other commands need not be read.
std::vector<CommandRow> find_later_commands(const Ledger& ledger, const CommandRow* command) {
  std::vector<CommandRow> later;
  if (command == nullptr || command->group.empty() || !has_ended(state_of(*command))) return later;
  const auto collect = [&](const CommandRow& row) {
    if (row.group == command->group && row.created_at > command->created_at) later.push_back(row);
    return true;
  };
  ledger.each_of(command->device, collect,
                 command->name == firmware_command ? campaign_command_prefix : BytesView{});
  return later;
}

WallMillis find_awake_time(ShardCore& core, LaneState& lane, BytesView device,
                           const CommandRow* command) {
  const WallMillis now = core.lanes().context().wall;
  if (command != nullptr && state_of(*command) > CommandState::sent &&
      command->name != firmware_command)
    return now;
  const std::optional<PresenceRow> row = core.fleet().presence().describe(lane, device);
  if (!row) return 0;
  const auto& mappings = core.settings().fleet.mappings;
  const bool needs_no_connection =
      row->protocol == PresenceRow::lorawan ||
      (row->protocol == 0 && mappings && !mappings->names_of(device).empty());
  return row->connected || needs_no_connection ? now : row->last_seen;
}

// A leader that has not seen the success believes the state, if a report has followed the success.
BytesView find_arrived_version(ShardCore& core, const CommandRow& command,
                               const FirmwareImage& image, WallMillis succeeded_at,
                               const DeviceState& state) {
  return core.firmware().versions().follow(
      command, state.last_report_at() > succeeded_at ? find_version(state.reported, image.version)
                                                     : BytesView{});
}

}  // namespace

JudgedDevice judge_own_device(ShardCore& core, BytesView device, const RolloutQuestion& question) {
  LaneState& lane = core.lanes().lane(cluster::lane_of(device));
  const CommandRow* const command = lane.ledger().find(device, question.command_id);
  const bool is_online = core.lanes().parts().clients.find_device(device) != nullptr;
  const std::optional<WallMillis> succeeded_at =
      command != nullptr ? time_of_success(*command) : std::nullopt;
  const bool reads_state = succeeded_at || !question.version.empty();
  const Result<DeviceState> stored =
      decode_state(reads_state ? lane.devices().find({DeviceRowKind::state, device}) : nullptr);
  const DeviceState nothing;
  const DeviceState& state = stored ? *stored : nothing;
  const ConditionContext context{.zones = core.settings().fleet.zones.get(),
                                 .tags_row = lane.devices().find({DeviceRowKind::tags, device}),
                                 .reported_at = state.last_report_at()};
  const std::vector<CommandRow> later = find_later_commands(lane.ledger(), command);
  DeviceEvidence evidence{command, is_online, state.reported, context, later};
  if (evidence.image && succeeded_at) {
    evidence.arrived_version =
        find_arrived_version(core, *command, *evidence.image, *succeeded_at, state);
  }
  JudgedDevice judged{judge_device(evidence, question.rule, core.lanes().context().wall), is_online,
                      find_awake_time(core, lane, device, command),
                      !find_version(state.reported, question.version).empty()};
  if (command == nullptr) return judged;
  if (core.settings().planted == PlantedFault::skip_stages) judged.health = RolloutHealth::healthy;
  if (question.keeps_results) {
    core.lanes().commands().keep(lane, *command);
    for (const CommandRow& each : later) core.lanes().commands().keep(lane, each);
  }
  return judged;
}

}  // namespace naru::broker
