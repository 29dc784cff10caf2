// broker/services/campaigns/rollout_steps.cpp
#include "broker/services/campaigns/rollout_steps.hpp"

#include <nlohmann/json.hpp>

#include "broker/services/campaigns/campaign_progress.hpp"
#include "broker/services/campaigns/campaign_store.hpp"
#include "broker/services/campaigns/rollout_calls.hpp"
#include "broker/services/commands/command_request.hpp"
#include "broker/services/publish/publish_message.hpp"
#include "broker/session/topics/device_topics.hpp"
#include "storage/base/log.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

using StepResult = RolloutSteps::Result;

// A rollout that has nothing to decide counts its devices this much less often.
constexpr int resting_factor = 10;

awaitable<StepResult> store_step(Control* control, Campaign* campaign) {
  const bool is_written = co_await write_rollout(control, campaign);
  co_return is_written ? StepResult::changed : StepResult::failed;
}

awaitable<StepResult> follow_pause(Control* control, Campaign* campaign, Rollout* rollout) {
  // The commands beyond `sent` are released when the campaign sends to their devices.
  const std::uint64_t end = rollout->is_paused() ? end_of_sent(*campaign) : campaign->sent;
  if (rollout->followed < end) {
    const auto wanted = std::min<std::uint64_t>(campaign_send_devices, end - rollout->followed);
    std::optional<std::vector<Bytes>> devices = co_await read_campaign_devices(
        control, campaign->id, rollout->followed, static_cast<std::size_t>(wanted));
    if (!devices) co_return StepResult::failed;
    using enum CommandBatch::Action;
    CommandBatch batch{rollout->is_paused() ? pause : resume, campaign->command_id(), {}, *devices};
    const std::optional<CommandOutcomes> outcomes = co_await apply_batch(control, std::move(batch));
    if (!outcomes) co_return StepResult::failed;
    rollout->followed += devices->size();
  }
  if (rollout->followed >= end) rollout->followed = Rollout::all_followed;
  co_return co_await store_step(control, campaign);
}

// Returns false if it must be repeated.
awaitable<bool> announce_halt(Control* control, const Campaign* campaign, const Rollout* rollout,
                              WallMillis now) {
  const Json event{{"campaign", campaign->id},
                   {"event", "paused"},
                   {"stage", rollout->open + 1},
                   {"reason", rollout->halt_reason},
                   {"at", now}};
  PublishRequest message{event_topic("rollouts", campaign->id), dump(event)};
  const Served<PublishResult> published =
      co_await publish_message(own_call(control), std::move(message));
  co_return published || published.error().status < 500;
}

}  // namespace

awaitable<bool> StageSurvey::count_batch(Control* control, const Campaign* campaign) {
  if (!campaign->rollout) co_return false;
  const Rollout& rollout = *campaign->rollout;
  if (counts.size() != rollout.open + 1 || place >= rollout.open_end())
    *this = {std::vector<StageCounts>(static_cast<std::size_t>(rollout.open + 1))};
  const auto wanted = std::min<std::uint64_t>(campaign_send_devices, rollout.open_end() - place);
  std::optional<std::vector<Bytes>> devices = co_await read_campaign_devices(
      control, campaign->id, place, static_cast<std::size_t>(wanted));
  if (!devices) co_return false;
  const std::optional<JudgedDevices> judged =
      co_await judge_devices(control, campaign, place, std::move(*devices), Judging::health);
  if (!judged) co_return false;
  for (const JudgedDevice& each : *judged) {
    const std::size_t stage = rollout.stage_of(place++);
    ++counts[stage][each.health];
    if (stage != rollout.open) continue;
    if (each.health == RolloutHealth::offline) awake_at = std::max(awake_at, each.awake_at);
    const bool has_survived = rollout.soaks_since != 0 && each.awake_at >= rollout.soak_end();
    if (each.health == RolloutHealth::healthy && has_survived) ++survivors;
  }
  co_return true;
}

awaitable<StepResult> RolloutSteps::step(Control* control, Campaign* campaign) {
  if (!campaign->rollout) co_return Result::idle;
  Rollout* const rollout = &*campaign->rollout;
  const bool is_running = campaign->stage == Campaign::Stage::running;
  if (is_running && rollout->followed != Rollout::all_followed) {
    co_return co_await follow_pause(control, campaign, rollout);
  }
  if (is_running && !rollout->is_announced) {
    rollout->is_announced = co_await announce_halt(control, campaign, rollout, control->wall());
    if (!rollout->is_announced) co_return Result::failed;
    co_return co_await store_step(control, campaign);
  }
  const bool decides = is_running && !rollout->is_paused();
  const Duration interval = scan_interval(rollout->open_end() * (decides ? 1 : resting_factor));
  if (counted_at_ && RequestClock::of_thread().now() < *counted_at_ + interval)
    co_return Result::idle;
  co_return co_await count(control, campaign);
}

awaitable<StepResult> RolloutSteps::count(Control* control, Campaign* campaign) {
  if (!campaign->rollout) co_return Result::idle;
  Rollout& rollout = *campaign->rollout;
  const bool is_counted = co_await survey_.count_batch(control, campaign);
  if (!is_counted) co_return Result::idle;
  if (survey_.place < rollout.open_end()) co_return Result::counting;

  const Bytes before = storage::encode_row(rollout);
  const bool was_paused = rollout.is_paused();
  const bool is_running = campaign->stage == Campaign::Stage::running;
  counted_at_ = RequestClock::of_thread().now();
  rollout.take_counts(survey_.counts);
  if (is_running && !was_paused && picks_devices(*campaign) &&
      rollout.waits_for_offline_devices() &&
      filler_.gives_up_stage(survey_.awake_at, control->wall())) {
    campaign->sent = rollout.stages[rollout.open].first;
    const bool is_written = co_await write_campaign(control, campaign);
    co_return is_written ? Result::changed : Result::failed;
  }
  if (is_running) {
    const bool can_send = !picks_devices(*campaign) || !filler_.is_exhausted(rollout);
    const WallMillis lifetime = parse_command(campaign->plan.command).value().expires_s * 1000;
    rollout.decide(control->wall(), {campaign->sent, can_send, lifetime, survey_.survivors});
  }
  if (storage::encode_row(rollout) == before) co_return Result::idle;
  const Result result = co_await store_step(control, campaign);
  if (result == Result::changed && rollout.is_paused() && !was_paused) {
    log(Severity::warning, "rollout_paused",
        {{"campaign", campaign->id}, {"reason", rollout.halt_reason}});
  }
  co_return result;
}

}  // namespace naru::broker
