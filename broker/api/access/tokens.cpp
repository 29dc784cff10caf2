// broker/api/access/tokens.cpp
//
// The routes of API tokens and logouts. They run on the node that leads the record set.
#include <nlohmann/json.hpp>

#include "broker/api/access/token_routes.hpp"
#include "broker/api/commands/sent_commands.hpp"
#include "broker/calls/control.hpp"
#include "broker/records/record_calls.hpp"
#include "broker/records/record_mirror.hpp"
#include "broker/services/campaigns/campaign_runner.hpp"
#include "broker/services/set/service_set.hpp"
#include "broker/services/tokens/api_token.hpp"
#include "broker/services/tokens/limited_token_feed.hpp"
#include "broker/services/tokens/logout_record.hpp"
#include "broker/text/digest.hpp"

namespace naru::broker {
namespace {

Json listed_token(const RecordSet::Entry& entry) {
  const auto token = decode_token_record(entry.name, entry.value);
  return token ? token_json(*token) : Json{{"name", entry.name}};
}

// Responds when every reachable node knows the change.
Answer change_token(Call call, RecordSet::Change change, Json answer, unsigned status) {
  const Bytes name = change.name;
  const std::optional<RecordSet::Verdict> verdict =
      co_await commit_record(call.control, std::move(change), call.request.abandoned);
  if (!verdict) co_return not_committed();
  if (verdict->outcome == RecordSet::Outcome::conflict) {
    co_return refuse(409, "there is already a token '" + name + "'; revoke it, or use a new name");
  }
  if (verdict->outcome == RecordSet::Outcome::missing) {
    co_return refuse(404, "there is no token '" + name + "'");
  }
  if (verdict->outcome != RecordSet::Outcome::changed) co_return refuse_change(verdict->outcome);
  const std::vector<std::uint16_t> missing = co_await call.mirror->announce_change();
  if (!missing.empty()) answer["missing"] = missing;
  co_return reply(answer, status);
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
  RecordSet::Change change{Bytes{token_kind}, token->name, encode_token_record(*token), 0};
  HttpResponse response =
      co_await change_token(std::move(call), std::move(change), std::move(answer), 201);
  co_return response;
}

// DELETE /v1/tokens/NAME?keep_commands=
Answer revoke_token(Call call) {
  const auto keeps_commands = flag_parameter(call.request.query, "keep_commands");
  if (!keeps_commands) co_return refuse(keeps_commands.error());
  const Bytes name = call.request.path[2];
  auto reading = read_record(call.control, Bytes{token_kind}, name);
  const std::optional<RecordSet::Entry> entry = co_await std::move(reading);
  if (!entry) co_return not_committed();
  const std::optional<ApiToken> token = decode_token_record(name, entry->value);
  if (*keeps_commands && token && !token->commands.empty()) {
    co_return refuse(409, "the token '" + name +
                              "' has command names, so its commands always end with it; revoke it "
                              "without keeping them");
  }
  RecordSet::Change change{Bytes{token_kind}, name, std::nullopt, std::nullopt};
  Json answer{{"name", name}, {"revoked", true}};
  HttpResponse response = co_await change_token(call, std::move(change), std::move(answer), 200);
  if (response.status != 200 || !token || token->role < Role::commander) co_return response;
  answer = parse_json(response.body).value_or(Json::object());
  const SenderFilter sender{"token:" + name, token->id()};
  auto following = !token->commands.empty()
                       ? await_limited_end(call, sender, answer.contains("missing"))
                   : *keeps_commands ? add_open_work(call.control, sender, &answer)
                                     : cancel_open_work(call, sender, &answer);
  co_await std::move(following);
  co_return reply(answer);
}

// PUT /v1/internal/logouts/NAME
Answer store_logout(Call call) {
  if (!decode_logout(call.request.body))
    co_return refuse(400, "the record of the logout is malformed");
  std::size_t count = 0;
  if (const auto& records = call.mirror->records())
    storage::each_definition(*records, logout_kind, [&count](BytesView, BytesView) { ++count; });
  if (count >= logouts_max) {
    co_return refuse(507, "the broker has " + std::to_string(logouts_max) +
                              " logouts; shorten the lifetime of tokens at the identity provider");
  }
  RecordSet::Change change{Bytes{logout_kind}, call.request.path[3], call.request.body,
                           std::nullopt};
  co_return co_await change_token(std::move(call), std::move(change), Json::object(), 200);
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
