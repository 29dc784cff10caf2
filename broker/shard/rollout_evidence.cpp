// broker/shard/rollout_evidence.cpp
#include "broker/shard/rollout_evidence.hpp"

#include "broker/session/context/planted_fault.hpp"
#include "broker/session/leader/lane_parts.hpp"

namespace naru::broker {
namespace {

const CommandRow* find_successor(const Ledger& ledger, const CommandRow* command) {
  if (command == nullptr || command->group.empty()) return nullptr;
  std::pair<WallMillis, Bytes> newest;
  ledger.each_of(command->device, [&](const CommandRow& row) {
    if (row.group == command->group && row.created_at > command->created_at &&
        state_of(row) <= CommandState::succeeded)
      newest = std::max(newest, {row.created_at, row.id});
    return true;
  });
  return newest.second.empty() ? nullptr : ledger.find(command->device, newest.second);
}

}  // namespace

bool is_device_online(ShardCore& core, BytesView device) {
  return core.lanes().parts().clients.find_device(device) != nullptr;
}

DeviceOutcome judge_own_device(ShardCore& core, BytesView device, BytesView command_id,
                               const HealthRule& rule) {
  LaneState& lane = core.lanes().lane(cluster::lane_of(device));
  const CommandRow* const command = lane.ledger().find(device, command_id);
  if (core.settings().planted == PlantedFault::skip_stages && command != nullptr)
    return {RolloutHealth::healthy};
  const bool reads_state =
      rule.condition && command != nullptr && state_of(*command) == CommandState::succeeded;
  const Result<DeviceState> stored =
      decode_state(reads_state ? lane.devices().find({DeviceRowKind::state, device}) : nullptr);
  const StateSection nothing;
  const ConditionContext context{.zones = core.settings().fleet.zones.get(),
                                 .tags_row = lane.devices().find({DeviceRowKind::tags, device}),
                                 .reported_at = stored ? stored->last_report_at() : 0};
  const DeviceEvidence evidence{command, is_device_online(core, device),
                                stored ? stored->reported : nothing, context,
                                find_successor(lane.ledger(), command)};
  return judge_device(evidence, rule, core.lanes().context().wall);
}

}  // namespace naru::broker
