// broker/services/campaigns/campaign_runner.cpp
#include "broker/services/campaigns/campaign_runner.hpp"

#include <algorithm>

#include "broker/calls/control.hpp"
#include "broker/net/http/no_throw.hpp"
#include "broker/services/campaigns/campaign_progress.hpp"
#include "broker/services/campaigns/rollout_calls.hpp"
#include "broker/services/commands/command_request.hpp"
#include "broker/session/leader/record_set.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

using Stage = Campaign::Stage;

constexpr Duration idle_round = Seconds{1}, busy_round = Millis{100}, count_interval = Millis{250};
constexpr Duration round_without_campaigns = Seconds{10};
constexpr int quiet_count_factor = 4, ended_count_factor = 200;
constexpr WallMillis preparation_time = 600'000;
constexpr std::size_t ended_campaigns_max = 200, ended_devices_max = 2'000'000;

// Returns true if a scheduled campaign has sent nothing, and commands that were sent on time would
// have expired.
bool has_missed_start(const Campaign& campaign, WallMillis now) {
  if (campaign.stage != Stage::running || campaign.sent != 0 ||
      campaign.plan.start_at <= campaign.created_at)
    return false;
  const auto command = parse_command(campaign.plan.command);
  return command && now >= campaign.plan.start_at + command->expires_s * 1000;
}

}  // namespace

std::shared_ptr<void> CampaignRunner::try_lock(const Bytes& id) {
  std::erase_if(locks_, [](const auto& each) { return each.second.expired(); });
  const std::shared_ptr<void> lock = std::make_shared<bool>();
  return locks_.emplace(id, lock).second ? lock : nullptr;
}

void CampaignRunner::wake() {
  is_woken_ = true;
  timer_.cancel();
}

awaitable<void> CampaignRunner::run() {
  while (!is_stopped_) {
    is_woken_ = false;
    selections_.expire(RequestClock::of_thread().now());
    const Duration pause = co_await do_round();
    timer_.expires_after(is_woken_ ? Duration{0} : pause);
    auto woken = co_await timer_.async_wait(no_throw);
    static_cast<void>(woken);
  }
}

awaitable<Duration> CampaignRunner::do_round() {
  std::optional<StoredCampaigns> stored;
  if (control_.home_elsewhere(RecordSet::key) == 0) {
    stored = co_await peek_campaigns(&control_);
  }
  // A new campaign calls wake(). In a cluster, campaigns also arrive with a lane.
  const bool needs_no_round = stored && stored->campaigns.empty() && control_.members().empty();
  if (!stored) stored.emplace();
  std::erase_if(paces_, [&](const auto& pace) {
    return std::ranges::count(stored->campaigns, pace.first, &Campaign::id) == 0;
  });
  Duration pause = needs_no_round ? round_without_campaigns : idle_round;
  struct Ended {
    std::size_t campaigns = 0;
    std::uint64_t devices = 0;
  };
  Ended of_limited_tokens, of_others;  // A limited token displaces no other caller's campaign.
  for (Campaign& campaign : stored->campaigns) {
    if (is_stopped_) break;
    if (campaign.has_sender_ended && campaign.can_be_cancelled()) {
      campaign.stage = Stage::cancelled;
      const bool is_written = co_await write_campaign(&control_, &campaign);
      if (!is_written) continue;
    }
    if (campaign.stage == Stage::held) {
      // Counting a rollout keeps its results.
      co_await pace_of(campaign).stages.step(&control_, &campaign);
      continue;
    }
    if (campaign.ended_at == 0 && campaign.stage != Stage::preparing) {
      const Duration wanted = co_await advance(std::move(campaign));
      pause = std::min(pause, wanted);
      continue;
    }
    bool is_over = control_.wall() > campaign.created_at + preparation_time;
    if (campaign.ended_at != 0) {
      Ended& ended = campaign.sender.is_limited ? of_limited_tokens : of_others;
      ended.devices += campaign.devices;
      is_over = ++ended.campaigns > ended_campaigns_max || ended.devices > ended_devices_max ||
                control_.wall() > campaign.ended_at + stored->retention;
    }
    if (is_over) {
      paces_.erase(campaign.id);
      co_await erase_campaign(&control_, std::move(campaign));
    } else if (can_get_late_results(campaign)) {
      co_await advance(std::move(campaign));
    }
  }
  co_return pause;
}

CampaignRunner::Pace& CampaignRunner::pace_of(const Campaign& campaign) {
  const Instant now = RequestClock::of_thread().now();
  return paces_.try_emplace(campaign.id, Pace{1, now, now}).first->second;
}

awaitable<Campaign> CampaignRunner::with_present_health(Campaign campaign) {
  if (!campaign.rollout || campaign.ended_at == 0) co_return campaign;
  const Instant now = RequestClock::of_thread().now();
  if (now >= pace_of(campaign).health_until) {
    StageSurvey survey;
    while (survey.place < end_of_open(campaign)) {
      const bool is_counted = co_await survey.count_batch(&control_, &campaign);
      if (!is_counted) co_return campaign;
    }
    Pace& pace = pace_of(campaign);  // A round may have erased it meanwhile.
    pace.health = std::move(survey.counts);
    pace.health_until = now + Millis{survey.place};
  }
  if (campaign.rollout && pace_of(campaign).health.size() == campaign.rollout->open + 1)
    campaign.rollout->take_counts(pace_of(campaign).health);
  co_return campaign;
}

awaitable<Duration> CampaignRunner::advance(Campaign campaign) {
  const WallMillis now = control_.wall();
  if (campaign.stage == Stage::running && now < campaign.plan.start_at) {
    co_return Millis{std::min<WallMillis>(campaign.plan.start_at - now, 1'000)};
  }
  Pace* const pace = &pace_of(campaign);
  const bool was_open = campaign.ended_at == 0;
  using Step = RolloutSteps::Result;
  Step step = Step::idle;
  if (was_open && campaign.rollout) {
    step = co_await pace->stages.step(&control_, &campaign);
  }
  Duration rest = step == Step::idle || step == Step::failed ? busy_round : Duration{0};
  if (step >= Step::changed) co_return rest;
  const bool is_counted = co_await count(&campaign, pace);
  bool has_moved = false;
  if (has_missed_start(campaign, control_.wall())) {
    campaign.stage = Stage::aborted;
    has_moved = true;
  } else if (campaign.ended_at == 0 && !is_stopped_) {
    auto moving = campaign.is_stopped() ? withdraw(&campaign) : send(&campaign, pace);
    has_moved = co_await std::move(moving);
    if (std::exchange(pace->is_scanning, false)) rest = Duration{0};
  }
  if ((!is_counted && !has_moved) || is_stopped_) co_return rest;
  const bool is_written = co_await write_campaign(&control_, &campaign);
  if (is_written && was_open && campaign.ended_at != 0) {
    log(Severity::notice, "campaign_ended",
        {{"campaign", campaign.id}, {"aborted", campaign.stage == Stage::aborted}});
  }
  const bool is_paced = campaign.plan.rate != 0 && pace->credit < 1 && !campaign.is_stopped();
  co_return is_written&& has_moved && !is_paced ? Duration{0} : rest;
}

awaitable<bool> CampaignRunner::count(Campaign* campaign, Pace* pace) {
  if (RequestClock::of_thread().now() < pace->count_at) co_return false;
  CommandCounts counts = co_await count_commands(&control_, campaign->command_id());
  const std::vector<std::uint64_t> before = campaign->counts;
  const bool is_complete = counts.gaps.lanes.none();
  if (is_complete) campaign->use_counts(std::move(counts.by_state));
  const bool is_changed = before != campaign->counts;
  const bool has_work =
      campaign->is_stopped() ? !is_withdrawn(*campaign) : campaign->sent < end_of_open(*campaign);
  if (campaign->ended_at != 0) {
    pace->count_at = RequestClock::of_thread().now() + count_interval * ended_count_factor;
    co_return is_changed;
  }
  pace->count_at = RequestClock::of_thread().now() +
                   (is_changed || has_work ? count_interval : count_interval * quiet_count_factor);
  if (!is_complete) co_return false;
  if (!has_work && !campaign->has_open_commands() && !awaits_rollout(*campaign)) {
    campaign->ended_at = control_.wall();
    if (campaign->stage == Stage::running) campaign->stage = Stage::completed;
    co_return true;
  }
  if (campaign->stage != Stage::running || !campaign->exceeds_abort_threshold()) {
    pace->ramp.take_counts(*campaign, RequestClock::of_thread().now());
    co_return is_changed;
  }
  campaign->stage = Stage::aborted;
  co_return true;
}

awaitable<bool> CampaignRunner::send(Campaign* campaign, Pace* pace) {
  if (campaign->rollout && campaign->rollout->is_paused()) co_return false;
  auto allowed = static_cast<std::size_t>(end_of_sent(*campaign) - campaign->sent);
  if (const auto rate = static_cast<double>(campaign->plan.rate); rate != 0) {
    const Instant now = RequestClock::of_thread().now();
    const std::chrono::duration<double> elapsed = now - std::exchange(pace->credited_at, now);
    pace->credit = std::min(pace->credit + rate * elapsed.count(), 1 + rate / 2);
    allowed = std::min(allowed, static_cast<std::size_t>(pace->credit));
  }
  if (allowed != 0 && picks_devices(*campaign)) {
    allowed = co_await pace->stages.filler().choose(&control_, campaign, allowed);
    pace->is_scanning = pace->stages.filler().is_scanning();
  }
  if (allowed != 0 && campaign->plan.abort_percent != 0) {
    allowed = co_await admit(campaign, &pace->ramp, allowed);
  }
  if (allowed == 0) co_return false;
  std::size_t sent = co_await apply(CommandBatch::Action::send, campaign, campaign->sent, allowed);
  if (sent != 0 && campaign->rollout) {  // A device may have had its command already, and on hold.
    sent = co_await apply(CommandBatch::Action::resume, campaign, campaign->sent, sent);
  }
  campaign->sent += sent;
  // After a failover, the counts can have this batch already.
  campaign->counts[static_cast<std::size_t>(CommandState::queued)] +=
      std::min<std::uint64_t>(sent, count_unknown_results(*campaign));
  if (campaign->plan.rate != 0) pace->credit -= static_cast<double>(sent);
  co_return sent != 0;
}

awaitable<bool> CampaignRunner::withdraw(Campaign* campaign) {
  if (is_withdrawn(*campaign)) co_return false;
  const std::size_t withdrawn = co_await apply(CommandBatch::Action::withdraw, campaign,
                                               campaign->withdrawn, campaign_batch_devices);
  campaign->withdrawn += withdrawn;
  co_return withdrawn != 0;
}

awaitable<std::size_t> CampaignRunner::admit(const Campaign* campaign, CampaignRamp* ramp,
                                             std::size_t count) {
  if (!ramp->can_admit()) co_return 0;
  std::optional<std::vector<Bytes>> devices =
      co_await read_campaign_devices(&control_, campaign->id, campaign->sent, count);
  if (!devices) co_return 0;
  const std::optional<std::vector<bool>> is_online =
      co_await find_online(&control_, std::move(*devices));
  co_return is_online ? ramp->admit(*is_online, RequestClock::of_thread().now()) : 0;
}

awaitable<std::size_t> CampaignRunner::apply(CommandBatch::Action action, const Campaign* campaign,
                                             std::uint64_t first, std::size_t count) {
  std::optional<std::vector<Bytes>> devices =
      co_await read_campaign_devices(&control_, campaign->id, first, count);
  if (!devices || is_stopped_) co_return 0;
  CommandBatch batch{action, campaign->command_id(), campaign->plan.command, std::move(*devices),
                     campaign->sender};
  const std::optional<CommandOutcomes> outcomes = co_await apply_batch(&control_, std::move(batch));
  const auto is_done = [action](const std::optional<CommandOutcome>& each) {
    return action == CommandBatch::Action::withdraw ? !each || each->state > CommandState::sent
                                                    : each.has_value();
  };
  co_return outcomes&& std::ranges::all_of(*outcomes, is_done) ? outcomes->size() : 0;
}

}  // namespace naru::broker
