// broker/api/commands/rollout_calls.hpp
//
// The lane call that judges the devices of a rollout.
//
//   judge: id, explains, healthy, report_within_s, devices
//   answer: outcomes, each [health, reason, acted, online]
//
// Coroutines on shard 0.
#pragma once

#include "broker/api/commands/campaign.hpp"

namespace naru::broker {

struct JudgedDevice : DeviceOutcome {
  bool is_online = false;
};
// In the order of the devices, which begin at the place `first` of the campaign's list. Returns
// nothing if a lane did not answer. With `explains`, a device that is in progress has a reason too.
// REQUIRES: the campaign outlives the call.
awaitable<std::optional<std::vector<JudgedDevice>>> judge_devices(Control* control,
                                                                  const Campaign* campaign,
                                                                  std::uint64_t first,
                                                                  std::vector<Bytes> devices,
                                                                  bool explains = false);
// Returns the devices on which the campaign's command has begun to act, and has no successor.
awaitable<std::optional<std::vector<Bytes>>> find_reached_devices(Control* control,
                                                                  Campaign campaign);
// Returns for each device whether it is online, or nothing if a lane did not answer.
awaitable<std::optional<std::vector<bool>>> find_online(Control* control,
                                                        std::vector<Bytes> devices);
// Shuffles the devices, so that a stage is no block of similar ids, and puts online ones first.
awaitable<std::optional<std::vector<Bytes>>> order_for_stages(Control* control,
                                                              std::vector<Bytes> devices);

Answer answer_judge_call(Control* control, Json call);  // A leader's side.

}  // namespace naru::broker
