// broker/services/campaigns/campaign_ramp.hpp
//
// CampaignRamp makes a campaign start slowly enough for its abort threshold to act. It limits the
// commands that devices hold without a result to a first batch, plus one for each success. A
// command for an offline device does not count until the device acknowledges it.
//
// No IO. One for each campaign, owned by CampaignRunner. A new one starts from the counts.
#pragma once

#include <algorithm>
#include <vector>

#include "broker/services/campaigns/campaign.hpp"

namespace naru::broker {

class CampaignRamp {
 public:
  static constexpr std::uint64_t first_batch_min = 10;
  // Dead connections and waiting guards take up the limit for this long after the last send.
  static constexpr Duration acknowledgement_time = Seconds{5};

  // REQUIRES: the campaign's counts are new, and cover all lanes.
  void take_counts(const CampaignRow& campaign, Instant now) {
    using enum CommandState;
    const auto count = [&campaign](CommandState state) {
      return campaign.counts[static_cast<std::size_t>(state)];
    };
    held_ = count(delivered) + count(accepted) + count(running);
    limit_ = std::max(campaign.plan.abort_min_results, first_batch_min) + count(succeeded);
    const std::uint64_t acknowledged = held_ + count(succeeded) + count(failed) + count(rejected);
    unacknowledged_ -=
        std::min(unacknowledged_, acknowledged - std::min(acknowledged, acknowledged_));
    acknowledged_ = acknowledged;
    if (now >= sent_at_ + acknowledgement_time) unacknowledged_ = 0;
  }

  // Returns false before the first count, and while the next device waits for the limit.
  bool can_admit() const { return limit_ != 0 && (!is_blocked_ || has_capacity()); }

  // `is_online` describes the next devices of the list. Returns how many of them may get the
  // command now, and counts those as sent. REQUIRES: can_admit().
  std::size_t admit(const std::vector<bool>& is_online, Instant now) {
    std::size_t admitted = 0;
    for (; admitted < is_online.size(); ++admitted) {
      if (!is_online[admitted]) continue;
      if (!has_capacity()) break;
      ++unacknowledged_;
      sent_at_ = now;
    }
    is_blocked_ = admitted < is_online.size();
    return admitted;
  }

 private:
  bool has_capacity() const { return held_ + unacknowledged_ < limit_; }

  std::uint64_t limit_ = 0;           // 0 before the first count.
  std::uint64_t held_ = 0;            // Acknowledged, and without a result.
  std::uint64_t acknowledged_ = 0;    // With or without a result.
  std::uint64_t unacknowledged_ = 0;  // Sent to online devices, and not yet in `acknowledged_`.
  Instant sent_at_;                   // Of the last command for an online device.
  bool is_blocked_ = false;           // Set if the last admit() has stopped at an online device.
};

}  // namespace naru::broker
