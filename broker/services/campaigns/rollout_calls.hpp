// broker/services/campaigns/rollout_calls.hpp
//
// The lane call that judges the devices of a rollout.
//
// Coroutines on shard 0.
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

// On the wire a device is [health, reason, acted, online, awake_at, current]. Release 0.5.0 knows
// neither of the last two.
void to_json(Json& json, const JudgedDevice& device);
void from_json(const Json& json, JudgedDevice& device);

struct JudgeDevices {
  static constexpr BytesView op = "judge";
  struct Request {
    Bytes id;
    bool explains = false;
    Bytes healthy;
    std::uint64_t report_within_s = 0;
    // See RolloutQuestion. Release 0.5.0 knows neither.
    std::optional<bool> keeps_results{};
    std::optional<Bytes> version{};
    LaneList lanes{};
    std::vector<Bytes> devices{};
    NARU_WIRE_FIELDS(Request, id, explains, healthy, report_within_s, keeps_results, version, lanes,
                     devices)
  };
  struct Reply {
    JudgedDevices outcomes;
    NARU_WIRE_FIELDS(Reply, outcomes)
  };
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

}  // namespace naru::broker
