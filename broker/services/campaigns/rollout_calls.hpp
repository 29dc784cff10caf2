// broker/services/campaigns/rollout_calls.hpp
//
// The lane call that judges the devices of a rollout.
//
//   judge: id, explains, healthy, report_within_s, devices, version, keeps_results
//   answer: outcomes, each [health, reason, acted, online, awake_at, current]
//
// Release 0.5.0 knows neither of the last two members of each. Coroutines on shard 0.
#pragma once

#include "broker/services/campaigns/campaign.hpp"
#include "broker/shard/rollout_evidence.hpp"

namespace naru::broker {

enum class Judging : std::uint8_t {
  health,
  reasons,     // A device that is in progress or offline has a reason too.
  candidates,  // For devices that are in no stage yet. `pending` means that there is no command.
};
using JudgedDevices = std::vector<JudgedDevice>;
// In the order of the devices, which begin at the place `first` of the campaign's list. Returns
// nothing if a lane did not answer. REQUIRES: the campaign outlives the call.
awaitable<std::optional<JudgedDevices>> judge_devices(Control* control, const Campaign* campaign,
                                                      std::uint64_t first,
                                                      std::vector<Bytes> devices, Judging purpose);
// Returns the devices on which the campaign's command has begun to act, and has no successor.
awaitable<std::optional<std::vector<Bytes>>> find_reached_devices(Control* control,
                                                                  Campaign campaign);
// Returns for each device whether it is online, or nothing if a lane did not answer.
awaitable<std::optional<std::vector<bool>>> find_online(Control* control,
                                                        std::vector<Bytes> devices);

Answer answer_judge_call(Control* control, Json call);  // A leader's side.

}  // namespace naru::broker
