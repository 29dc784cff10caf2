// broker/services/campaigns/stage_filler.cpp
#include "broker/services/campaigns/stage_filler.hpp"

#include <algorithm>

#include "broker/calls/control.hpp"
#include "broker/services/campaigns/campaign_progress.hpp"
#include "broker/services/campaigns/campaign_store.hpp"
#include "broker/services/campaigns/rollout_calls.hpp"

namespace naru::broker {

Duration scan_interval(std::uint64_t devices) {
  constexpr std::uint64_t devices_per_ms = 10;
  return Millis{std::max<std::uint64_t>(1'000, devices / devices_per_ms)};
}

awaitable<std::size_t> StageFiller::choose(Control* control, Campaign* campaign,
                                           std::size_t wanted) {
  using enum RolloutHealth;
  if (!is_scanning()) {
    if (RequestClock::of_thread().now() < scan_at_) co_return 0;
    const WallMillis now = control->wall();
    awake_since_ = exhausted_end_ != 0 ? std::min(began_at_, now) : now;
    began_at_ = now;
    has_outdated_ = false;
  }
  // A failure ends the scan.
  const std::uint64_t first = std::max(std::exchange(place_, 0), campaign->sent);
  const std::optional<std::vector<Bytes>> devices =
      co_await read_campaign_devices(control, campaign->id, first, campaign_chunk_devices);
  if (!devices) co_return 0;
  const std::optional<JudgedDevices> judged =
      co_await judge_devices(control, campaign, first, *devices, Judging::candidates);
  if (!judged) co_return 0;

  std::vector<std::uint64_t> chosen;
  CommandBatch held{CommandBatch::Action::pause, campaign->command_id(), {}, {}};
  for (std::size_t i = 0; i < judged->size(); ++i) {
    const JudgedDevice& each = (*judged)[i];
    has_outdated_ = has_outdated_ || !each.is_current;
    const bool is_candidate = each.awake_at >= awake_since_ && (!each.is_current || takes_current_);
    // A device that has begun to act belongs to the stage, wherever it is.
    if (chosen.size() < wanted && (is_candidate || each.health > in_progress)) {
      chosen.push_back(first + i);
    } else if (each.health == offline || each.health == in_progress) {
      held.devices.push_back((*devices)[i]);
    }
  }
  if (!held.devices.empty()) {
    const std::optional<CommandOutcomes> outcomes = co_await apply_batch(control, std::move(held));
    if (!outcomes) co_return 0;
  }
  const bool is_moved = co_await move_devices_up(control, campaign, chosen);
  if (!is_moved) co_return 0;
  if (chosen.size() == wanted || first + devices->size() == campaign->devices) {
    end_scan(*campaign, chosen.size() == wanted);
  } else {
    place_ = first + devices->size();
  }
  co_return chosen.size();
}

void StageFiller::end_scan(const Campaign& campaign, bool is_full) {
  exhausted_end_ = 0;
  if (is_full) return;
  takes_current_ = !has_outdated_;
  exhausted_end_ = end_of_open(campaign);
  scan_at_ = RequestClock::of_thread().now() + scan_interval(campaign.devices - campaign.sent);
}

bool StageFiller::gives_up_stage(WallMillis awake_at, WallMillis now) {
  if (now < awake_at + patience_) return false;
  patience_ *= 2;
  place_ = 0;
  return true;
}

}  // namespace naru::broker
