// broker/api/commands/rollout_routes.hpp
//
// What the routes of campaigns and those of rollouts need of each other. Used on shard 0.
#pragma once

#include "broker/services/campaigns/campaign.hpp"

namespace naru::broker {

// Completes the request from the catalogue and from the campaign of `reached_by`, or refuses it.
awaitable<std::optional<HttpResponse>> resolve_rollout(const Call* call, CampaignRequest* request);
// Refuses firmware for a device to which an earlier rollout of the same name has yet to send its
// version, since that would replace the new one. REQUIRES: the arguments outlive the call.
awaitable<std::optional<HttpResponse>> refuse_undone_rollout(Control* control,
                                                             const CampaignRequest* request,
                                                             const std::vector<Bytes>* devices);

// Replaces a chosen id in the request's path with the stored one. See own_ids.hpp.
awaitable<std::optional<HttpResponse>> resolve_chosen_campaign(Call* call);
HttpResponse no_such_campaign(const Bytes& id);

}  // namespace naru::broker
