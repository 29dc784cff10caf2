// broker/services/campaigns/rollout_calls.cpp
#include "broker/services/campaigns/rollout_calls.hpp"

#include <nlohmann/json.hpp>

#include "broker/calls/ask.hpp"
#include "broker/services/campaigns/campaign_progress.hpp"
#include "broker/services/campaigns/campaign_store.hpp"
#include "broker/services/campaigns/rollout_request.hpp"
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

Answer answer_judge_call(Control* control, Json call) {
  const RolloutQuestion asked{
      call.at("id").get<Bytes>(),
      HealthRule::parse(call.at("healthy").get<Bytes>(),
                        call.at("report_within_s").get<std::uint64_t>() * 1000)
          .value(),
      call.value("version", Bytes{}), call.value("keeps_results", false)};
  const auto devices = call.at("devices").get<std::vector<Bytes>>();
  std::vector<std::vector<std::pair<std::size_t, Bytes>>> by_shard(control->shards());
  for (std::size_t place = 0; place < devices.size(); ++place)
    by_shard[control->shard_of(devices[place])].emplace_back(place, devices[place]);
  const auto outcomes = std::make_shared<Json>(Json::array_t(devices.size()));
  for (std::uint16_t shard = 0; shard < control->shards(); ++shard) {
    if (by_shard[shard].empty()) continue;
    Question<bool> question = [own = std::move(by_shard[shard]), asked, outcomes,
                               explains = call.at("explains").get<bool>()](ShardCore& core) {
      using enum RolloutHealth;
      for (const auto& [place, device] : own) {
        if (core.tenure(cluster::lane_of(device)) == 0) return false;
        JudgedDevice judged = judge_own_device(core, device, asked);
        if (explains && (judged.health == in_progress || judged.health == offline)) {
          const Ledger& ledger = core.lanes().lane(cluster::lane_of(device)).ledger();
          judged.reason = find_queued_reason(core, *ledger.find(device, asked.command_id)).text;
        }
        (*outcomes)[place] = {static_cast<unsigned>(judged.health),
                              judged.reason,
                              judged.has_acted,
                              judged.is_online,
                              judged.awake_at,
                              judged.is_current};
      }
      return true;
    };
    const bool is_read = co_await ask<bool>(control, shard, std::move(question));
    if (!is_read) co_return not_committed();
  }
  Json answer;
  answer["outcomes"] = std::move(*outcomes);
  co_return reply(answer);
}

awaitable<std::optional<JudgedDevices>> judge_devices(Control* control, const Campaign* campaign,
                                                      std::uint64_t first,
                                                      std::vector<Bytes> devices, Judging purpose) {
  const RolloutPlan plan = campaign->rollout ? campaign->rollout->plan : RolloutPlan{};
  Json call{{"op", "judge"},
            {"id", campaign->command_id()},
            {"explains", purpose == Judging::reasons},
            {"healthy", plan.healthy},
            {"report_within_s", plan.report_within_s},
            {"keeps_results", campaign->rollout && campaign->ended_at == 0}};
  if (purpose == Judging::candidates)
    call["version"] = firmware_of(campaign->plan).value_or(FirmwareImage{}).version;
  const std::optional<Json> outcomes =
      co_await call_for_devices(control, devices, std::move(call), answer_judge_call);
  if (!outcomes) co_return std::nullopt;
  JudgedDevices judged;
  for (const Json& each : *outcomes) {
    const auto health = static_cast<RolloutHealth>(
        std::min(each.at(0).get<std::size_t>(), rollout_health_names.size() - 1));
    JudgedDevice device{{health, each.at(1).get<Bytes>(), each.at(2).get<bool>()},
                        each.at(3).get<bool>()};
    if (each.size() > 5) {
      device.awake_at = each.at(4).get<WallMillis>();
      device.is_current = each.at(5).get<bool>();
    }
    // The leader's clock may be behind this node's.
    if (device.is_online) device.awake_at = control->wall();
    if (purpose != Judging::candidates) apply_place(*campaign, first + judged.size(), device);
    judged.push_back(std::move(device));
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
