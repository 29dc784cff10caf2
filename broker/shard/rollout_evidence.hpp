// broker/shard/rollout_evidence.hpp
//
// Gathers what a shard has committed about a device, for judge_device().
//
// No IO. Called on the shard that leads the device's lane.
#pragma once

#include "broker/fleet/rollout/device_outcome.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {

bool is_device_online(ShardCore& core, BytesView device);
DeviceOutcome judge_own_device(ShardCore& core, BytesView device, BytesView command_id,
                               const HealthRule& rule);

}  // namespace naru::broker
