// broker/api/commands/command_routes.hpp
#pragma once

#include "broker/calls/call.hpp"

namespace naru::broker {

// Moves an Idempotency-Key into the body, since no header reaches another node.
std::optional<HttpResponse> use_idempotency_key(HttpRequest& request);
// The same, and refuses a request that is too large to be passed to another node.
std::optional<HttpResponse> screen_campaign(HttpRequest& request);
// The same, and checks `wait`.
std::optional<HttpResponse> prepare_command(HttpRequest& request);
// Replaces the command in the response by its state when it has ended, or when `wait` has passed.
Answer await_final_state(Call call, HttpResponse accepted);
Answer post_command(Call call);
Answer list_commands(Call call);
Answer get_command(Call call);
Answer cancel_command(Call call);
Answer list_sender_commands(Call call);
Answer cancel_sender_commands(Call call);
Answer list_held_commands(Call call);
Answer add_clock_warning(Call call, HttpResponse held);
Answer release_held_commands(Call call);
Answer cancel_held_commands(Call call);
Json merge_held_commands(const std::vector<Json>& parts, const Query& query);
Answer post_campaign(Call call);
Answer list_campaigns(Call call);
Answer get_campaign(Call call);
Answer cancel_campaign(Call call);
Answer pause_campaign(Call call);
Answer resume_campaign(Call call);
Answer list_campaign_results(Call call);

}  // namespace naru::broker
