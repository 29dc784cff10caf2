// broker/services/campaigns/rollout_request.hpp
//
// The fields of a campaign that concern stages and firmware, in a request and in a response.
//
// No IO. Pure functions.
#pragma once

#include "broker/net/http/json_fields.hpp"
#include "broker/services/campaigns/campaign.hpp"

namespace naru::broker {

// Call it first. With `firmware`, it also makes the plan's command, whose file has no content yet.
void read_rollout_fields(JsonFields& fields, CampaignRequest& request);
// Puts the size and hash that the catalogue has into the plan's command.
void set_firmware_payload(CampaignPlan& plan, const FirmwareImage& image);
// Returns the file that the campaign installs.
std::optional<FirmwareImage> firmware_of(const CampaignPlan& plan);

// Returns null for a campaign without stages.
Json rollout_json(const Campaign& campaign, WallMillis now);

}  // namespace naru::broker
