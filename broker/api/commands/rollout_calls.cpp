// broker/api/commands/rollout_calls.cpp
#include "broker/api/commands/rollout_calls.hpp"

#include <random>

#include <nlohmann/json.hpp>

#include "broker/api/call/ask.hpp"
#include "broker/api/commands/campaign_store.hpp"
#include "broker/api/commands/queued_reason.hpp"
#include "broker/shard/rollout_evidence.hpp"

namespace naru::broker {

Answer answer_judge_call(Control* control, Json call) {
  const HealthRule rule = HealthRule::parse(call.at("healthy").get<Bytes>(),
                                            call.at("report_within_s").get<std::uint64_t>() * 1000)
                              .value();
  const auto devices = call.at("devices").get<std::vector<Bytes>>();
  std::vector<std::vector<std::pair<std::size_t, Bytes>>> by_shard(control->shards());
  for (std::size_t place = 0; place < devices.size(); ++place)
    by_shard[control->shard_of(devices[place])].emplace_back(place, devices[place]);
  const auto outcomes = std::make_shared<Json>(Json::array_t(devices.size()));
  for (std::uint16_t shard = 0; shard < control->shards(); ++shard) {
    if (by_shard[shard].empty()) continue;
    Question<bool> question = [own = std::move(by_shard[shard]), id = call.at("id").get<Bytes>(),
                               explains = call.at("explains").get<bool>(), rule,
                               outcomes](ShardCore& core) {
      for (const auto& [place, device] : own) {
        if (core.tenure(cluster::lane_of(device)) == 0) return false;
        DeviceOutcome outcome = judge_own_device(core, device, id, rule);
        if (explains && outcome.health == RolloutHealth::in_progress) {
          const Ledger& ledger = core.lanes().lane(cluster::lane_of(device)).ledger();
          outcome.reason = find_queued_reason(core, *ledger.find(device, id)).text;
        }
        (*outcomes)[place] = {static_cast<unsigned>(outcome.health), outcome.reason,
                              outcome.has_acted, is_device_online(core, device)};
      }
      return true;
    };
    auto asking = ask<bool>(control, shard, std::move(question));
    const bool is_read = co_await std::move(asking);
    if (!is_read) co_return not_committed();
  }
  Json answer;
  answer["outcomes"] = std::move(*outcomes);
  co_return reply(answer);
}

awaitable<std::optional<std::vector<JudgedDevice>>> judge_devices(Control* control,
                                                                  const Campaign* campaign,
                                                                  std::uint64_t first,
                                                                  std::vector<Bytes> devices,
                                                                  bool explains) {
  const RolloutPlan plan = campaign->rollout ? campaign->rollout->plan : RolloutPlan{};
  const Json call{{"op", "judge"},
                  {"id", campaign->command_id()},
                  {"explains", explains},
                  {"healthy", plan.healthy},
                  {"report_within_s", plan.report_within_s}};
  auto calling = call_for_devices(control, devices, call, answer_judge_call);
  const std::optional<Json> outcomes = co_await std::move(calling);
  if (!outcomes) co_return std::nullopt;
  std::vector<JudgedDevice> judged;
  for (const Json& each : *outcomes) {
    auto health = static_cast<RolloutHealth>(
        std::min(each.at(0).get<std::size_t>(), rollout_health_names.size() - 1));
    // The ledger has erased its command.
    if (health == RolloutHealth::pending && first + judged.size() < campaign->sent)
      health = RolloutHealth::skipped;
    judged.push_back(
        {{health, each.at(1).get<Bytes>(), each.at(2).get<bool>()}, each.at(3).get<bool>()});
  }
  co_return judged;
}

awaitable<std::optional<std::vector<Bytes>>> find_reached_devices(Control* control,
                                                                  Campaign campaign) {
  std::vector<Bytes> reached;
  for (std::uint64_t place = 0; place < campaign.devices;) {
    auto reading = read_campaign_devices(control, campaign.id, place, campaign_chunk_devices);
    const std::optional<std::vector<Bytes>> devices = co_await std::move(reading);
    if (!devices) co_return std::nullopt;
    auto judging = judge_devices(control, &campaign, place, *devices);
    const std::optional<std::vector<JudgedDevice>> judged = co_await std::move(judging);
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
  auto judging = judge_devices(control, &none, 0, std::move(devices));
  const std::optional<std::vector<JudgedDevice>> judged = co_await std::move(judging);
  if (!judged) co_return std::nullopt;
  std::vector<bool> is_online;
  for (const JudgedDevice& each : *judged) is_online.push_back(each.is_online);
  co_return is_online;
}

awaitable<std::optional<std::vector<Bytes>>> order_for_stages(Control* control,
                                                              std::vector<Bytes> devices) {
  constexpr std::size_t examined_max = 10 * campaign_chunk_devices;
  std::shuffle(devices.begin(), devices.end(), std::mt19937_64{std::random_device{}()});
  std::size_t online = 0;
  for (std::size_t place = 0; place < std::min(devices.size(), examined_max);) {
    const auto some =
        std::span{devices}.subspan(place, std::min(campaign_chunk_devices, devices.size() - place));
    auto finding = find_online(control, {some.begin(), some.end()});
    const std::optional<std::vector<bool>> found = co_await std::move(finding);
    if (!found) co_return std::nullopt;
    for (const bool is_online : *found) {
      if (is_online) std::swap(devices[online++], devices[place]);
      ++place;
    }
  }
  co_return devices;
}

}  // namespace naru::broker
