// broker/api/commands/campaign_progress.hpp
//
// What a campaign's record proves about its commands. Pure functions.
#pragma once

#include <algorithm>
#include <numeric>

#include "broker/api/commands/campaign.hpp"

namespace naru::broker {

inline constexpr std::size_t campaign_batch_devices = 500;

// Returns true if no command of a stopped campaign can still be sent. A batch may have been sent
// that the record does not show.
inline bool is_withdrawn(const Campaign& campaign) {
  return campaign.withdrawn >= std::min(campaign.devices, campaign.sent + campaign_batch_devices);
}

// A device's result can still replace these two states.
inline bool can_get_late_results(const Campaign& campaign) {
  return campaign.counts[static_cast<std::size_t>(CommandState::expired)] != 0 ||
         campaign.counts[static_cast<std::size_t>(CommandState::rejected)] != 0;
}

inline std::uint64_t sum_of_counts(const std::vector<std::uint64_t>& counts) {
  return std::accumulate(counts.begin(), counts.end(), std::uint64_t{0});
}

// Returns the number of sent commands whose state is unknown, since the ledger has erased them.
inline std::uint64_t count_unknown_results(const Campaign& campaign) {
  return campaign.sent - std::min(campaign.sent, sum_of_counts(campaign.counts));
}

}  // namespace naru::broker
