// broker/services/campaigns/rollout_calls.cpp
#include "broker/services/campaigns/rollout_calls.hpp"

#include <nlohmann/json.hpp>

#include "broker/calls/ask.hpp"
#include "broker/services/campaigns/campaign_progress.hpp"
#include "broker/services/campaigns/campaign_store.hpp"
#include "broker/services/campaigns/rollout_request.hpp"
#include "broker/services/commands/device_calls.hpp"
#include "broker/services/commands/queued_reason.hpp"

namespace naru::broker {
namespace {

// A device belongs to the stage of its place only once the campaign has sent that far.
void apply_place(const Campaign& campaign, std::uint64_t place, DeviceOutcome& outcome) {
  using enum RolloutHealth;
  if (place < campaign.sent) {
    if (outcome.health == pending) outcome = {skipped, "its command has been erased"};
  } else if (!is_stopped_rollout(campaign)) {
    outcome = {pending, {}, outcome.has_acted};
  } else if (outcome.health == pending || place >= end_of_open(campaign)) {
    outcome = {skipped, "the rollout has ended before its turn", outcome.has_acted};
  }
}

}  // namespace

void to_json(Json& json, const JudgedDevice& device) {
  json = Json::array({device.health, device.reason, device.has_acted, device.is_online,
                      device.awake_at, device.is_current});
}

void from_json(const Json& json, JudgedDevice& device) {
  device.health = static_cast<RolloutHealth>(
      std::min(json.at(0).get<std::size_t>(), rollout_health_names.size() - 1));
  json.at(1).get_to(device.reason);
  json.at(2).get_to(device.has_acted);
  json.at(3).get_to(device.is_online);
  if (json.size() < 6) return;
  json.at(4).get_to(device.awake_at);
  json.at(5).get_to(device.is_current);
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a call.
awaitable<Served<JudgeDevices::Reply>> JudgeDevices::serve(Call call, Request request) {
  Control* const control = call.control;
  const RolloutQuestion asked{
      request.id, HealthRule::parse(request.healthy, request.report_within_s * 1000).value(),
      request.version.value_or(""), request.keeps_results.value_or(false)};
  std::vector<std::vector<std::pair<std::size_t, Bytes>>> by_shard(control->shards());
  for (std::size_t place = 0; place < request.devices.size(); ++place) {
    auto& own = by_shard[control->shard_of(request.devices[place])];
    own.emplace_back(place, std::move(request.devices[place]));
  }
  const auto answer = std::make_shared<Reply>();
  answer->outcomes.resize(request.devices.size());
  for (std::uint16_t shard = 0; shard < control->shards(); ++shard) {
    if (by_shard[shard].empty()) continue;
    Question<bool> question = [own = std::move(by_shard[shard]), asked, answer,
                               explains = request.explains](ShardCore& core) {
      using enum RolloutHealth;
      for (const auto& [place, device] : own) {
        if (core.tenure(cluster::lane_of(device)) == 0) return false;
        JudgedDevice judged = judge_own_device(core, device, asked);
        if (explains && (judged.health == in_progress || judged.health == offline)) {
          const Ledger& ledger = core.lanes().lane(cluster::lane_of(device)).ledger();
          judged.reason = find_queued_reason(core, *ledger.find(device, asked.command_id)).text;
        }
        answer->outcomes[place] = std::move(judged);
      }
      return true;
    };
    const bool is_read = co_await ask<bool>(control, shard, std::move(question));
    if (!is_read) co_return std::unexpected{not_committed()};
  }
  co_return std::move(*answer);
}

awaitable<std::optional<JudgedDevices>> judge_devices(Control* control, const Campaign* campaign,
                                                      std::uint64_t first,
                                                      std::vector<Bytes> devices, Judging purpose) {
  const RolloutPlan plan = campaign->rollout ? campaign->rollout->plan : RolloutPlan{};
  JudgeDevices::Request request{.id = campaign->command_id(),
                                .explains = purpose == Judging::reasons,
                                .healthy = plan.healthy,
                                .report_within_s = plan.report_within_s,
                                .keeps_results = campaign->rollout && campaign->ended_at == 0};
  if (purpose == Judging::candidates)
    request.version = firmware_of(campaign->plan).value_or(FirmwareImage{}).version;
  std::optional<JudgedDevices> judged =
      co_await call_for_devices<JudgeDevices>(control, devices, std::move(request));
  if (!judged) co_return std::nullopt;
  std::uint64_t place = first;
  for (JudgedDevice& device : *judged) {
    // The leader's clock may be behind this node's.
    if (device.is_online) device.awake_at = control->wall();
    if (purpose != Judging::candidates) apply_place(*campaign, place++, device);
  }
  co_return judged;
}

awaitable<std::optional<std::vector<Bytes>>> find_reached_devices(Control* control,
                                                                  Campaign campaign) {
  std::vector<Bytes> reached;
  for (std::uint64_t place = 0; place < campaign.devices;) {
    const std::optional<std::vector<Bytes>> devices =
        co_await read_campaign_devices(control, campaign.id, place, campaign_chunk_devices);
    if (!devices) co_return std::nullopt;
    const std::optional<JudgedDevices> judged =
        co_await judge_devices(control, &campaign, place, *devices, Judging::health);
    if (!judged) co_return std::nullopt;
    for (std::size_t i = 0; i < devices->size(); ++i, ++place) {
      if ((*judged)[i].has_acted) reached.push_back((*devices)[i]);
    }
  }
  co_return reached;
}

awaitable<std::optional<std::vector<bool>>> find_online(Control* control,
                                                        std::vector<Bytes> devices) {
  const Campaign none;
  const std::optional<JudgedDevices> judged =
      co_await judge_devices(control, &none, 0, std::move(devices), Judging::health);
  if (!judged) co_return std::nullopt;
  std::vector<bool> is_online;
  for (const JudgedDevice& each : *judged) is_online.push_back(each.is_online);
  co_return is_online;
}

}  // namespace naru::broker
