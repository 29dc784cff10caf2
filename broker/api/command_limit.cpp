// broker/api/command_limit.cpp
#include "broker/api/command_limit.hpp"

#include <nlohmann/json.hpp>

#include "broker/api/api.hpp"
#include "broker/calls/ask.hpp"
#include "broker/services/campaigns/campaign.hpp"
#include "broker/services/commands/command_request.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/csv_table.hpp"

namespace naru::broker {
namespace {

HttpResponse refuse_by_limit(const HttpRequest& request, const Bytes& reason) {
  return refuse(403, request.caller + " is limited to the commands " +
                         list_cells(request.grant.commands) + ", and " + reason);
}

std::optional<HttpResponse> check_command_name(const HttpRequest& request, const Bytes& name) {
  if (std::ranges::count(request.grant.commands, name) != 0) return std::nullopt;
  return refuse_by_limit(request, list_cells({name}) + " is not one");
}

Result<CommandRequest> requested_command(const HttpRequest& request, const RouteRow& row) {
  if (row.policy.commands == CommandUse::sends) return parse_command(request.body);
  const auto campaign = parse_campaign(request.body);
  if (!campaign) return campaign.error();
  return parse_command(campaign->plan.command);
}

// `drops_names` is set if a protocol is on that sends an object payload without the command's name.
std::optional<HttpResponse> check_new_command(const HttpRequest& request, const RouteRow& row,
                                              bool drops_names) {
  const auto command = requested_command(request, row);
  if (!command) return refuse(command.error());
  if (auto refusal = check_command_name(request, command->name)) return refusal;
  if (!command->group.empty() && std::ranges::count(request.grant.groups, command->group) == 0) {
    return refuse_by_limit(request,
                           "the group " + list_cells({command->group}) +
                               " could supersede others; create a token with it in `groups`");
  }
  // A campaign skips a device that already has a command with its id.
  if (is_campaign_command(command->id))
    return refuse_by_limit(request, "ids that begin with 'campaign-' belong to campaigns");
  if (drops_names && command->payload.starts_with('{')) {
    return refuse_by_limit(request,
                           "an AWS IoT or LoRaWAN device would get this payload without the name; "
                           "send a payload that is not an object");
  }
  return std::nullopt;
}

// `found` is the response to a GET of the command or campaign.
std::optional<HttpResponse> check_cancellation(const HttpRequest& request, HttpResponse found) {
  if (found.status != 200) return found;
  const Json body = parse_json(found.body).value_or(Json::object());
  return check_command_name(request, body.value("command", body).value("name", ""));
}

}  // namespace

Call lookup_call(const Call& call, const std::vector<Bytes>& path) {
  Call lookup = call.derive("GET", write_path(path));
  lookup.request.grant.token_id = call.request.grant.token_id;
  lookup.request.grant.times = call.request.grant.times;
  return lookup;
}

awaitable<std::optional<HttpResponse>> refuse_unlisted_command(const Call* call,
                                                               const RouteRow* row) {
  const HttpRequest& request = call->request;
  if (request.grant.commands.empty() || row->role <= Role::viewer) co_return std::nullopt;
  if (row->policy.commands == CommandUse::cancels) {
    HttpResponse found = co_await call_api(lookup_call(*call, request.path));
    co_return check_cancellation(request, std::move(found));
  }
  Question<bool> question = [](ShardCore& core) {
    return core.settings().fleet.aws_iot || core.settings().fleet.chirpstack;
  };
  const bool drops_names = co_await ask<bool>(call->control, 0, std::move(question));
  co_return check_new_command(request, *row, drops_names);
}

}  // namespace naru::broker
