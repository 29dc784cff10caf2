// broker/shard/rollout_evidence.cpp
#include "broker/shard/rollout_evidence.hpp"

#include "broker/session/context/planted_fault.hpp"
#include "broker/session/leader/lane_parts.hpp"

namespace naru::broker {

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
  const ConditionContext context{core.settings().fleet.zones.get(),
                                 lane.devices().find({DeviceRowKind::tags, device})};
  return judge_device(
      {command, is_device_online(core, device), stored ? stored->reported : nothing, context}, rule,
      core.lanes().context().wall);
}

}  // namespace naru::broker
