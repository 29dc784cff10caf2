// broker/api/access/tokens.cpp
//
// The routes of API tokens. They run on the node that leads the record set.
#include <nlohmann/json.hpp>

#include "broker/api/access/token_routes.hpp"
#include "broker/api/commands/sent_commands.hpp"
#include "broker/calls/control.hpp"
#include "broker/records/change_record.hpp"
#include "broker/records/record_calls.hpp"
#include "broker/services/campaigns/campaign_runner.hpp"
#include "broker/services/set/service_set.hpp"
#include "broker/services/tokens/api_token.hpp"
#include "broker/services/tokens/limited_token_feed.hpp"
#include "broker/services/tokens/token_changes.hpp"
#include "broker/text/digest.hpp"

namespace naru::broker {
namespace {

Json listed_token(const RecordSet::Entry& entry) {
  const auto token = decode_token_record(entry.name, entry.value);
  return token ? token_json(*token) : Json{{"name", entry.name}};
}

// Waits until no node can deliver a command of a revoked limited token. A node that has missed the
// revocation stops when its lease ends. The others have begun to cancel the commands.
// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<void> await_limited_end(Call call, SenderFilter sender, bool has_missed_nodes) {
  call.services->campaigns->wake();
  for (const Patience patience{call.request, LimitedTokenFeed::lease_seconds}; !patience.over();) {
    if (!has_missed_nodes) {
      const SentCounts counts = co_await count_sent_commands(call.control, sender, false);
      if (counts.open == 0) co_return;
    }
    co_await Patience::pause();
  }
}

// Adds what the revoked token has left open. After `keep_commands`, it adds nothing if that is
// known to be nothing.
// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<void> add_open_work(Control* control, SenderFilter sender, Json* answer) {
  SentCounts counts{.is_complete = false};
  if (!answer->contains("missing")) {
    counts = co_await count_sent_commands(control, sender, false);
  }
  const std::optional<StoredCampaigns> stored = co_await peek_campaigns(control);
  const auto is_open = [&sender](const Campaign& each) {
    return each.can_be_cancelled() && sender.matches(each.sender);
  };
  const std::ptrdiff_t campaigns = stored ? std::ranges::count_if(stored->campaigns, is_open) : 0;
  const bool is_known = counts.is_complete && stored;
  if (is_known && counts.open == 0 && campaigns == 0 && !answer->contains("cancelled")) co_return;
  (*answer)["id"] = sender.token_id;
  (*answer)["open_commands"] = is_known ? Json(counts.open) : Json{};
  (*answer)["open_campaigns"] = stored ? Json(campaigns) : Json{};
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<void> cancel_open_work(Call call, SenderFilter sender, Json* answer) {
  const SenderCancellation done = co_await cancel_work_of(call, sender, SenderRollouts::pause);
  (*answer)["cancelled"] = done.to_json();
  (*answer)["cancelled"]["paused_rollouts"] = done.paused_rollouts;
  if (done.is_complete) co_return;
  co_await add_open_work(call.control, sender, answer);
}

}  // namespace

// GET /v1/tokens
Answer list_tokens(Call call) {
  const auto to_json = [control = call.control](const RecordSet::Entry& entry) {
    return with_definition_problem(listed_token(entry), *control, token_kind, entry.name);
  };
  return answer_with_page(std::move(call), Bytes{token_kind}, "tokens", to_json);
}

// POST /v1/tokens
Answer create_token(Call call) {
  auto token = parse_token_request(call.request.body, call.control->wall());
  if (!token) co_return refuse(token.error());
  const Bytes secret = new_token_secret();
  token->digest = sha256(secret);
  Json answer = token_json(*token);
  answer["token"] = secret;
  if (!token->aws_secret.empty()) answer["aws_secret_access_key"] = token->aws_secret;
  Served<ChangedRecord> changed = co_await store_token(std::move(call), &*token);
  if (!changed) co_return std::move(changed.error());
  changed->add_missing_to(answer);
  co_return reply(answer, 201);
}

// DELETE /v1/tokens/NAME?keep_commands=
Answer revoke_token(Call call) {
  const auto keeps_commands = flag_parameter(call.request.query, "keep_commands");
  if (!keeps_commands) co_return refuse(keeps_commands.error());
  const Bytes name = call.request.path[2];
  Served<ChangedRecord> changed = co_await delete_token(call, name, *keeps_commands);
  if (!changed) co_return std::move(changed.error());
  Json answer{{"name", name}, {"revoked", true}};
  changed->add_missing_to(answer);
  const std::optional<ApiToken> token = decode_token_record(name, changed->before.value);
  if (!token || token->role < Role::commander) co_return reply(answer);
  const SenderFilter sender{"token:" + name, token->id()};
  auto following = !token->commands.empty()
                       ? await_limited_end(call, sender, !changed->missing.empty())
                   : *keeps_commands ? add_open_work(call.control, sender, &answer)
                                     : cancel_open_work(call, sender, &answer);
  co_await std::move(following);
  co_return reply(answer);
}

// GET /v1/identity
Answer get_identity(Call call) {
  const HttpGrant& grant = call.request.grant;
  Json identity{{"caller", call.request.caller},
                {"role", grant.role.empty() ? "admin" : grant.role},
                {"devices", grant.devices.empty() ? Json{} : Json(grant.devices)}};
  if (!grant.commands.empty()) identity["commands"] = grant.commands;
  if (!grant.groups.empty()) identity["groups"] = grant.groups;
  if (grant.times) add_granted_times(identity, *grant.times);
  co_return reply(identity);
}

}  // namespace naru::broker
