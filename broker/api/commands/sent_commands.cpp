// broker/api/commands/sent_commands.cpp
//
// /v1/commands: the commands of one sender in the whole fleet.
#include <algorithm>
#include <array>

#include <nlohmann/json.hpp>

#include "broker/api/commands/campaign_runner.hpp"
#include "broker/api/commands/command_routes.hpp"
#include "broker/api/commands/sender_calls.hpp"
#include "broker/mqtt/topics.hpp"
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

struct CancelledCampaigns {
  std::uint64_t count = 0;
  bool is_complete = false;  // Set if the sender has no campaign that could send more commands.
};

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<CancelledCampaigns> cancel_campaigns_of(Control* control, SenderFilter sender) {
  auto peeking = peek_campaigns(control);
  std::optional<StoredCampaigns> stored = co_await std::move(peeking);
  CancelledCampaigns cancelled{0, stored.has_value()};
  if (!stored) co_return cancelled;
  for (Campaign& campaign : stored->campaigns) {
    if (!campaign.can_be_cancelled() || !sender.matches(campaign.sender)) continue;
    campaign.stage = Campaign::Stage::cancelled;
    auto writing = write_campaign(control, &campaign);
    const bool is_written = co_await std::move(writing);
    cancelled.count += is_written ? 1 : 0;
    cancelled.is_complete = cancelled.is_complete && is_written;
  }
  co_return cancelled;
}

}  // namespace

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
  auto listing = list_sent_commands(call.control, std::move(wanted));
  const std::optional<SentPage> page = co_await std::move(listing);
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
  std::uint64_t commands = 0, campaigns = 0;
  for (const Patience patience{call.request, sender_cancel_seconds}; !patience.over();) {
    auto stopping = cancel_campaigns_of(call.control, *sender);
    const CancelledCampaigns stopped = co_await std::move(stopping);
    campaigns += stopped.count;
    if (stopped.count != 0) call.campaigns->wake();
    auto cancelling = count_sent_commands(call.control, *sender, true);
    const SentCounts counts = co_await std::move(cancelling);
    commands += counts.cancelled;
    if (stopped.is_complete && counts.open == 0) {
      if (!counts.is_complete) break;
      const Json body{{"commands", commands}, {"campaigns", campaigns}, {"left", counts.kept}};
      co_return reply(body);
    }
    auto pausing = Patience::pause();
    co_await std::move(pausing);
  }
  co_return refuse(503, "cancelled " + std::to_string(commands) +
                            " commands, but not all lanes could store the change; see naru status, "
                            "and try again");
}

}  // namespace naru::broker
