// broker/api/commands/rollout_steps.cpp
#include "broker/api/commands/rollout_steps.hpp"

#include <nlohmann/json.hpp>

#include "broker/api/commands/campaign_progress.hpp"
#include "broker/api/commands/campaign_store.hpp"
#include "broker/api/commands/rollout_calls.hpp"
#include "broker/session/topics/device_topics.hpp"
#include "storage/base/log.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

using StepResult = RolloutSteps::Result;

// Keeps the count at about a percent of a processor.
constexpr Duration survey_interval_min = Seconds{1}, survey_time_per_device = Millis{1};

awaitable<StepResult> store_step(Control* control, Campaign* campaign) {
  auto writing = write_rollout(control, campaign);
  const bool is_written = co_await std::move(writing);
  co_return is_written ? StepResult::changed : StepResult::failed;
}

awaitable<StepResult> follow_pause(Control* control, Campaign* campaign, Rollout* rollout) {
  auto reading =
      read_campaign_devices(control, campaign->id, rollout->followed, campaign_batch_devices);
  std::optional<std::vector<Bytes>> devices = co_await std::move(reading);
  if (!devices) co_return StepResult::failed;
  using enum CommandBatch::Action;
  CommandBatch batch{rollout->is_paused() ? pause : resume, campaign->command_id(), {}, *devices};
  auto applying = apply_batch(control, std::move(batch));
  const std::optional<CommandOutcomes> outcomes = co_await std::move(applying);
  if (!outcomes) co_return StepResult::failed;
  rollout->followed += devices->size();
  if (rollout->followed >= end_of_sent(*campaign)) rollout->followed = Rollout::all_followed;
  auto storing = store_step(control, campaign);
  co_return co_await std::move(storing);
}

// Returns false if it must be repeated.
awaitable<bool> announce_halt(const Handler* api, const Campaign* campaign, const Rollout* rollout,
                              WallMillis now) {
  const Json event{{"campaign", campaign->id},
                   {"event", "paused"},
                   {"stage", rollout->open + 1},
                   {"reason", rollout->halt_reason},
                   {"at", now}};
  const Json publish{
      {"topic", event_topic("rollouts", campaign->id)}, {"payload", dump(event)}, {"qos", 1}};
  HttpRequest request = make_request("POST", "/v1/publish", dump(publish));
  Answer publishing = (*api)(std::move(request));
  const HttpResponse response = co_await std::move(publishing);
  co_return response.status < 500;
}

}  // namespace

awaitable<StepResult> RolloutSteps::step(Control* control, const Handler* api, Campaign* campaign) {
  if (!campaign->rollout) co_return Result::idle;
  Rollout* const rollout = &*campaign->rollout;
  const bool is_running = campaign->stage == Campaign::Stage::running;
  if (is_running && rollout->followed != Rollout::all_followed) {
    auto following = follow_pause(control, campaign, rollout);
    co_return co_await std::move(following);
  }
  if (is_running && !rollout->is_announced) {
    auto announcing = announce_halt(api, campaign, rollout, control->wall());
    rollout->is_announced = co_await std::move(announcing);
    if (!rollout->is_announced) co_return Result::failed;
    auto storing = store_step(control, campaign);
    co_return co_await std::move(storing);
  }
  if (RequestClock::of_thread().now() < count_at_) co_return Result::idle;
  auto counting = count(control, campaign);
  co_return co_await std::move(counting);
}

awaitable<StepResult> RolloutSteps::count(Control* control, Campaign* campaign) {
  if (!campaign->rollout) co_return Result::idle;
  Rollout& rollout = *campaign->rollout;
  if (counts_.size() != rollout.open + 1) {
    counts_.assign(static_cast<std::size_t>(rollout.open + 1), {});
    place_ = 0;
  }
  const auto wanted = std::min<std::uint64_t>(campaign_batch_devices, rollout.open_end() - place_);
  auto reading =
      read_campaign_devices(control, campaign->id, place_, static_cast<std::size_t>(wanted));
  std::optional<std::vector<Bytes>> devices = co_await std::move(reading);
  if (!devices) co_return Result::idle;
  auto judging = judge_devices(control, campaign, place_, std::move(*devices));
  const std::optional<std::vector<JudgedDevice>> judged = co_await std::move(judging);
  if (!judged) co_return Result::idle;
  for (const JudgedDevice& each : *judged) ++counts_[rollout.stage_of(place_++)][each.health];
  if (place_ < rollout.open_end()) co_return Result::counting;

  count_at_ = RequestClock::of_thread().now() +
              std::max(survey_interval_min, survey_time_per_device * static_cast<int>(place_));
  const Bytes before = storage::encode_row(rollout);
  const bool was_paused = rollout.is_paused();
  rollout.take_counts(std::exchange(counts_, {}));
  if (campaign->stage == Campaign::Stage::running) rollout.decide(control->wall());
  if (storage::encode_row(rollout) == before) co_return Result::idle;
  auto storing = store_step(control, campaign);
  const Result result = co_await std::move(storing);
  if (result == Result::changed && rollout.is_paused() && !was_paused) {
    log(Severity::warning, "rollout_paused",
        {{"campaign", campaign->id}, {"reason", rollout.halt_reason}});
  }
  co_return result;
}

}  // namespace naru::broker
