// broker/services/campaigns/campaign_runner.hpp
//
// CampaignRunner carries out the campaigns while its node leads the record set. A step sends or
// withdraws one batch of commands and then stores the campaign's position with a conditional write.
// The next leader, or the next run, repeats at most that batch.
//
// Used on shard 0. Owned by Services. It keeps 200 ended campaigns or two million of their
// devices, for command_retention at most.
#pragma once

#include <map>
#include <memory>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "broker/services/campaigns/campaign_ramp.hpp"
#include "broker/services/campaigns/campaign_store.hpp"
#include "broker/services/campaigns/kept_selections.hpp"
#include "broker/services/campaigns/rollout_steps.hpp"

namespace naru::broker {

class CampaignRunner {
 public:
  CampaignRunner(boost::asio::io_context& context, Control& control)
      : control_(control), timer_(context) {}

  awaitable<void> run();  // Until stop().
  // One round of run(), for the simulator. Returns how soon it wants to be called again.
  awaitable<Duration> do_round();
  void stop() { is_stopped_ = true; }
  // Call after a campaign was created or cancelled.
  void wake();

  // Keeps two requests from preparing one campaign at the same time. Returns null if the id is
  // locked. The id stays locked as long as the result lives.
  std::shared_ptr<void> try_lock(const Bytes& id);
  KeptSelections& selections() { return selections_; }
  // An ended rollout stores the counts of its end, but its results follow the devices' reports.
  // Returns it with counts that do too, unless a lane did not answer. Those of a large rollout are
  // used for a millisecond per device, since a dashboard asks every second.
  awaitable<Campaign> with_present_health(Campaign campaign);

 private:
  struct Pace {
    double credit = 1;  // The commands that the rate allows now.
    Instant credited_at, count_at;
    RolloutSteps stages{};
    CampaignRamp ramp{};                // Limits only a campaign with an abort threshold.
    bool is_scanning = false;           // Set by send() if it wants the next round at once.
    std::vector<StageCounts> health{};  // For with_present_health(), until the next instant.
    Instant health_until{};
  };

  Pace& pace_of(const Campaign& campaign);
  awaitable<Duration> advance(Campaign campaign);  // Returns as do_round() does.
  // Each returns true if it has changed the campaign.
  awaitable<bool> count(Campaign* campaign, Pace* pace);
  awaitable<bool> send(Campaign* campaign, Pace* pace);
  awaitable<bool> withdraw(Campaign* campaign);
  // Returns how many of the next `count` devices the ramp admits.
  awaitable<std::size_t> admit(const Campaign* campaign, CampaignRamp* ramp, std::size_t count);
  // Returns the number of devices for which the action is done: all of the batch, or none.
  awaitable<std::size_t> apply(CommandBatch::Action action, const Campaign* campaign,
                               std::uint64_t first, std::size_t count);

  Control& control_;
  boost::asio::steady_timer timer_;
  std::map<Bytes, Pace> paces_;  // By campaign.
  std::map<Bytes, std::weak_ptr<void>> locks_;
  KeptSelections selections_;
  bool is_woken_ = false;  // Set by wake(); cleared when a round begins.
  bool is_stopped_ = false;
};

}  // namespace naru::broker
