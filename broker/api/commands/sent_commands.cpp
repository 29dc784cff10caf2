// broker/api/commands/sent_commands.cpp
//
// /v1/commands: the commands of one sender in the whole fleet.
#include "broker/api/commands/sent_commands.hpp"

#include <algorithm>
#include <array>

#include <nlohmann/json.hpp>

#include "broker/api/commands/command_routes.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/services/backup/decision_notes.hpp"
#include "broker/services/campaigns/campaign_runner.hpp"
#include "broker/services/set/service_set.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t sender_cancel_seconds = 20;

Result<SenderFilter> parse_sender_filter(const Query& query) {
  constexpr auto kinds = std::to_array<BytesView>({"token:", "jwt:", "uid:", "source:", "mqtt:"});
  constexpr std::size_t sender_bytes_max = 256, token_id_digits = 16;
  SenderFilter filter{text_parameter(query, "sender"), text_parameter(query, "token_id")};
  const auto has_kind = [&](BytesView kind) { return filter.name.starts_with(kind); };
  if (std::ranges::none_of(kinds, has_kind) || filter.name.size() > sender_bytes_max ||
      !mqtt::valid_utf8(filter.name)) {
    return Error{
        Errc::invalid,
        "sender must be token:NAME, jwt:SUBJECT, uid:NUMBER, source:NAME or mqtt:USER, in at most "
        "256 bytes of UTF-8"};
  }
  if (query.contains("token_id") &&
      (filter.token_id.size() != token_id_digits ||
       filter.token_id.find_first_not_of("0123456789abcdef") != Bytes::npos)) {
    return Error{Errc::invalid, "token_id must be the 16 hexadecimal digits of a token's id"};
  }
  return filter;
}

struct StoppedCampaigns {
  std::vector<Bytes> cancelled;  // Ids.
  SparedCommands spared{.ids = {}, .is_only_paused = true};
  std::uint64_t paused = 0;
  bool is_stored = true;  // Cleared if a campaign could still send more commands.
};

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<std::optional<StoppedCampaigns>> stop_campaigns_of(const Call* call, SenderFilter sender,
                                                             SenderRollouts rollouts) {
  std::optional<StoredCampaigns> stored = co_await peek_campaigns(call->control);
  if (!stored) co_return std::nullopt;
  StoppedCampaigns stopped;
  for (Campaign& campaign : stored->campaigns) {
    if (!campaign.can_be_cancelled() || !sender.matches(campaign.sender)) continue;
    bool is_stored = true;
    if (rollouts == SenderRollouts::pause && campaign.rollout &&
        campaign.stage == Campaign::Stage::running) {
      const bool is_changed = campaign.rollout->pause();
      stopped.spared.ids.push_back(campaign.command_id());
      if (call->control->wall() >= campaign.plan.start_at &&
          campaign.rollout->followed != Rollout::all_followed)
        stopped.spared.is_only_paused = false;
      if (is_changed) {
        is_stored = co_await write_rollout(call->control, &campaign);
      }
      stopped.paused += is_stored ? 1 : 0;
    } else {
      campaign.stage = Campaign::Stage::cancelled;
      is_stored = co_await write_campaign(call->control, &campaign);
      if (is_stored) stopped.cancelled.push_back(campaign.id);
    }
    stopped.is_stored = stopped.is_stored && is_stored;
    call->services->campaigns->wake();
  }
  co_return stopped;
}

}  // namespace

Json SenderCancellation::to_json() const {
  return {{"commands", commands}, {"campaigns", campaigns}, {"left", left}};
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<SenderCancellation> cancel_work_of(Call call, SenderFilter sender,
                                             SenderRollouts rollouts) {
  SenderCancellation done;
  Decision decision{.sender = sender.name, .token_id = sender.token_id};
  const std::function<bool()> never = [] { return false; };
  for (const Patience patience{never, sender_cancel_seconds}; !patience.over();) {
    const std::optional<StoppedCampaigns> stopped =
        co_await stop_campaigns_of(&call, sender, rollouts);
    if (!stopped) break;
    std::ranges::copy(stopped->cancelled, std::back_inserter(decision.campaigns));
    decision.spared = stopped->spared.ids;
    done.campaigns = decision.campaigns.size();
    done.paused_rollouts = stopped->paused;
    const SentCounts counts =
        co_await count_sent_commands(call.control, sender, true, stopped->spared);
    done.commands += counts.cancelled;
    done.left = counts.kept;
    // A rollout cannot pause its commands while a lane is unreachable.
    if (stopped->is_stored && counts.open == 0 &&
        (stopped->spared.is_only_paused || !counts.is_complete)) {
      done.is_complete = counts.is_complete;
      break;
    }
    co_await Patience::pause();
  }
  co_await note_decision(std::move(call), std::move(decision));
  co_return done;
}

// GET /v1/commands?sender=&token_id=&open=&limit=&after=
Answer list_sender_commands(Call call) {
  const Query& query = call.request.query;
  auto sender = parse_sender_filter(query);
  if (!sender) co_return refuse(sender.error());
  const auto is_open_only = flag_parameter(query, "open");
  if (!is_open_only) co_return refuse(is_open_only.error());
  const auto limit = number_parameter(query, "limit", {1, 1'000, 100});
  if (!limit) co_return refuse(limit.error());
  const std::optional<Bytes> after = decode_base64url(text_parameter(query, "after"));
  if (!after || (!after->empty() && after->find('\0') == Bytes::npos))
    co_return refuse(400, "after must be the `next` of the previous page");
  SentQuery wanted{std::move(*sender), *is_open_only, *after, static_cast<std::size_t>(*limit)};
  const std::optional<SentPage> page = co_await list_sent_commands(call.control, std::move(wanted));
  if (!page)
    co_return refuse(503, "a lane has no reachable leader; see naru status, and try again");
  Bytes body = R"({"commands":[)";
  for (const Bytes& command : page->commands)
    body.append(body.ends_with('[') ? "" : ",").append(command);
  body += page->next.empty() ? "]}" : R"(],"next":")" + encode_base64url(page->next) + "\"}";
  co_return HttpResponse{200, std::move(body), {}};
}

// DELETE /v1/commands?sender=&token_id=. It runs on the node that leads the record set.
Answer cancel_sender_commands(Call call) {
  const auto sender = parse_sender_filter(call.request.query);
  if (!sender) co_return refuse(sender.error());
  const SenderCancellation done = co_await cancel_work_of(call, *sender, SenderRollouts::cancel);
  if (done.is_complete) co_return reply(done.to_json());
  co_return refuse(503, "cancelled " + std::to_string(done.commands) +
                            " commands, but not all lanes could store the change; see naru status, "
                            "and try again");
}

}  // namespace naru::broker
