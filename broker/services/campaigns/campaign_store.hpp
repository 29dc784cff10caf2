// broker/services/campaigns/campaign_store.hpp
//
// Keeps campaigns in the record set: a record for each, one for its sender, one for its stages, and
// its list of devices in chunks. Their kinds begin with '@', so the public routes reject them and
// no node mirrors them.
//
// Coroutines on shard 0 of the node that leads the record set. Each returns nothing, or false, if
// it could not commit or does not lead.
#pragma once

#include "broker/services/campaigns/campaign.hpp"

namespace naru::broker {

inline constexpr std::size_t campaign_chunk_devices = 2'000;

struct StoredCampaigns {
  std::vector<Campaign> campaigns;  // Newest first.
  StoreMillis retention = 0;        // Of ended commands, and so of a campaign's results.
};
// Commits nothing, so a leader that has just been deposed returns an earlier state.
awaitable<std::optional<StoredCampaigns>> peek_campaigns(Control* control);
// The version is 0 if there is no such campaign.
awaitable<std::optional<Campaign>> read_campaign(Control* control, Bytes id);
// Writes the record if it still has the campaign's version, and updates that.
awaitable<bool> write_campaign(Control* control, Campaign* campaign);
// The same for the record of its stages. REQUIRES: it has a rollout.
awaitable<bool> write_rollout(Control* control, Campaign* campaign);
// Stores a campaign that is being prepared, with its sender and devices, and then starts it.
awaitable<bool> start_campaign(Control* control, Campaign* campaign, std::vector<Bytes> devices);
awaitable<bool> erase_campaign(Control* control, Campaign campaign);

// Returns up to `count` devices from this place in the list on, but none of the next chunk.
awaitable<std::optional<std::vector<Bytes>>> read_campaign_devices(Control* control, Bytes id,
                                                                   std::uint64_t first,
                                                                   std::size_t count);
// Moves the devices at these places to the places from `sent` on, and those there to theirs. It
// also writes the campaign, as write_campaign() does, and makes all changes or none.
// REQUIRES: the places ascend from `sent` on, within one chunk.
awaitable<bool> move_devices_up(Control* control, Campaign* campaign,
                                std::vector<std::uint64_t> places);

}  // namespace naru::broker
