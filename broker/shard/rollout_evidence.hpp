// broker/shard/rollout_evidence.hpp
//
// Gathers what a shard has committed about a device, for judge_device() and for filling a stage.
//
// No IO. Called on the shard that leads the device's lane.
#pragma once

#include "broker/fleet/rollout/device_outcome.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {

struct RolloutQuestion {
  Bytes command_id;
  HealthRule rule;
  Bytes version{};  // If set, the answer says whether a device without a result reports it.
  // Set while the rollout is open. The ledger then keeps the commands that its health depends on.
  bool keeps_results = false;
};

struct JudgedDevice : DeviceOutcome {
  bool is_online = false;
  // When the device was last able to take the command. Now, unless the broker knows that the device
  // is offline and can still keep it from acting.
  WallMillis awake_at = 0;
  bool is_current = false;  // See RolloutQuestion::version.
};

JudgedDevice judge_own_device(ShardCore& core, BytesView device, const RolloutQuestion& question);

}  // namespace naru::broker
