// broker/api/command_limit.cpp
#include "broker/api/command_limit.hpp"

#include <nlohmann/json.hpp>

#include "broker/api/api.hpp"
#include "broker/services/campaigns/campaign.hpp"
#include "broker/services/commands/sender_limit.hpp"

namespace naru::broker {
namespace {

Result<CommandRequest> requested_command(const HttpRequest& request, const RouteRow& row) {
  if (row.policy.commands == CommandUse::sends) return parse_command(request.body);
  const auto campaign = parse_campaign(request.body);
  if (!campaign) return campaign.error();
  return parse_command(campaign->plan.command);
}

// `found` is the response to a GET of the command or campaign.
std::optional<HttpResponse> check_cancellation(const SenderLimit& limit, HttpResponse found) {
  if (found.status != 200) return found;
  const Json body = parse_json(found.body).value_or(Json::object());
  return limit.check_name(body.value("command", body).value("name", ""));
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
  const SenderLimit limit{request.caller, request.grant.commands, request.grant.groups};
  if (row->policy.commands == CommandUse::cancels) {
    HttpResponse found = co_await call_api(lookup_call(*call, request.path));
    co_return check_cancellation(limit, std::move(found));
  }
  const auto command = requested_command(request, *row);
  if (!command) co_return refuse(command.error());
  co_return co_await limit.check_command(call->control, *command);
}

}  // namespace naru::broker
