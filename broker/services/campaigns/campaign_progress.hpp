// broker/services/campaigns/campaign_progress.hpp
//
// What a campaign's record proves about its commands. Pure functions.
#pragma once

#include <algorithm>
#include <numeric>

#include "broker/services/campaigns/campaign.hpp"

namespace naru::broker {

inline constexpr std::size_t campaign_batch_devices = 500;
// A step sends to this many, so each lane gets several commands for one round of replication.
inline constexpr std::size_t campaign_send_devices = 2'000;

// Returns the place in the list before which devices may get the command.
inline std::uint64_t end_of_open(const Campaign& campaign) {
  return campaign.rollout ? campaign.rollout->open_end() : campaign.devices;
}

// Returns the place from which on no device has it. A batch may have been sent that the record does
// not show.
inline std::uint64_t end_of_sent(const Campaign& campaign) {
  return std::min(end_of_open(campaign), campaign.sent + campaign_send_devices);
}

// Returns true if the stages take the devices that are online first; see StageFiller.
inline bool has_free_order(const Campaign& campaign) {
  return campaign.rollout && campaign.rollout->stages.size() > 1 && !campaign.plan.pattern.empty();
}

// Returns true if the free places of the open stage wait for devices that are online.
inline bool picks_devices(const Campaign& campaign) {
  return campaign.rollout && has_free_order(campaign) && !campaign.rollout->is_in_last_stage();
}

// Returns true if no command of a stopped campaign can still be sent. One that an earlier release
// has ended was withdrawn as far as that release's batch reached. A stage that has begun again
// leaves held commands anywhere in the list.
inline bool is_withdrawn(const Campaign& campaign) {
  return campaign.ended_at != 0 ||
         campaign.withdrawn >=
             (has_free_order(campaign) ? campaign.devices : end_of_sent(campaign));
}

// Returns true while the stages have something to decide, or their counts are not final.
inline bool awaits_rollout(const Campaign& campaign) {
  using enum RolloutHealth;
  if (!campaign.rollout) return false;
  const Rollout& rollout = *campaign.rollout;
  if (rollout.has_waiting_devices()) return true;
  return !campaign.is_stopped() &&
         (rollout.phase != Rollout::Phase::passed || rollout.count(unconfirmed) != 0);
}

// A device's result can still replace these two states.
inline bool can_get_late_results(const Campaign& campaign) {
  return campaign.counts[static_cast<std::size_t>(CommandState::expired)] != 0 ||
         campaign.counts[static_cast<std::size_t>(CommandState::rejected)] != 0;
}

// Returns true if the devices without a command will never get one. They count as cancelled.
inline bool is_stopped_rollout(const Campaign& campaign) {
  return campaign.rollout && campaign.is_stopped();
}

inline std::uint64_t sum_of_counts(const std::vector<std::uint64_t>& counts) {
  return std::accumulate(counts.begin(), counts.end(), std::uint64_t{0});
}

// Returns the number of sent commands whose state is unknown, since the ledger has erased them.
inline std::uint64_t count_unknown_results(const Campaign& campaign) {
  return campaign.sent - std::min(campaign.sent, sum_of_counts(campaign.counts));
}

}  // namespace naru::broker
