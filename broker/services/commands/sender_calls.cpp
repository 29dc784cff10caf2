// broker/services/commands/sender_calls.cpp
#include "broker/services/commands/sender_calls.hpp"

#include <algorithm>
#include <map>

#include "broker/calls/page_budget.hpp"
#include "broker/calls/peer_call.hpp"
#include "broker/services/commands/command_request.hpp"
#include "broker/session/leader/command_holds.hpp"
#include "broker/session/leader/lane_commands.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t cancellations_per_call = 2'000;

struct SentOfLanes {
  std::vector<std::pair<Bytes, Bytes>> commands;
  std::optional<bool> more;
};

// Returns the first commands after the query's position, by device and id, and one more if there
// is.
std::map<Bytes, CommandRow> find_sent(const LaneState& lane, const SentQuery& query) {
  std::map<Bytes, CommandRow> found;
  const auto add = [&](const CommandRow& row) {
    Bytes name = name_in(row.device, row.id);
    if (found.size() > query.limit && name > found.rbegin()->first) return false;
    if (name > query.after && query.sender.matches(CommandSenders::find(lane, row)))
      found.emplace(std::move(name), row);
    if (found.size() > query.limit + 1) found.erase(std::prev(found.end()));
    return true;
  };
  lane.ledger().each_open(add);
  if (!query.is_open_only) lane.ledger().each_ended(query.after, add);
  return found;
}

LaneVisitor<SentOfLanes> sent_lister(SentQuery query) {
  return [query = std::move(query)](ShardCore& core, LaneState& lane, SentOfLanes& answer) {
    PageBudget budget;
    for (const auto& [name, row] : find_sent(lane, query)) {
      if (answer.commands.size() == query.limit || budget.is_spent()) {
        answer.more = true;
        return;
      }
      // As text, because a payload can already have the greatest depth of JSON.
      Bytes text = dump(command_json(row, CommandSenders::find(lane, row),
                                     core.lanes().commands().delays().find(lane, row)));
      budget.add_entry(text.size());
      answer.commands.emplace_back(name, std::move(text));
    }
  };
}

bool is_spared(const SparedCommands& spared, LaneState& lane, const CommandRow& row) {
  return std::ranges::count(spared.ids, row.id) != 0 &&
         (!spared.is_only_paused ||
          CommandHolds::find_pause(lane, row).value_or(PauseRow{}).is_paused);
}

LaneVisitor<SentCounts> sent_counter(SenderFilter sender, bool cancels, SparedCommands spared) {
  return [sender = std::move(sender), cancels, spared = std::move(spared)](
             ShardCore& core, LaneState& lane, SentCounts& counts) {
    LaneCommands& commands = core.lanes().commands();
    const bool may_cancel = cancels && core.lanes().context().decides(lane.lane());
    lane.ledger().each_open([&](const CommandRow& row) {
      if (!sender.matches(CommandSenders::find(lane, row)) || is_spared(spared, lane, row)) return;
      const bool tries =
          may_cancel && !commands.is_ending(lane, row) && counts.cancelled < cancellations_per_call;
      const bool is_cancelled = tries && commands.cancel(row.device, row.id, 0);
      if (is_cancelled) ++counts.cancelled;
      ++(tries && !is_cancelled ? counts.kept : counts.open);
    });
  };
}

}  // namespace

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<std::optional<SentPage>> list_sent_commands(Control* control, SentQuery query) {
  VisitSent::Request request{"list", query.sender.name, query.sender.token_id, query.is_open_only,
                             query.after};
  const BytesView last_device = BytesView{query.after}.substr(0, query.after.find('\0'));
  SentPage page;
  PageBudget budget;
  for (std::size_t lane = query.after.empty() ? 0 : cluster::lane_of(last_device);
       lane < cluster::lane_count; ++lane) {
    request.limit = query.limit - page.commands.size();
    auto answer = co_await call_leader<VisitSent>(own_call(control), lane, request);
    if (!answer || !answer->commands) co_return std::nullopt;
    for (auto& [position, text] : *answer->commands) {
      page.next = std::move(position);
      budget.add_entry(text.size());
      page.commands.push_back(std::move(text));
    }
    if (answer->more.has_value() || budget.is_spent()) co_return page;
    request.after = "";
  }
  page.next.clear();
  co_return page;
}

awaitable<SentCounts> count_sent_commands(Control* control, SenderFilter sender, bool cancels,
                                          SparedCommands spared) {
  const VisitSent::Request request{.action = cancels ? "cancel" : "count",
                                   .name = std::move(sender.name),
                                   .token_id = std::move(sender.token_id),
                                   .spared = std::move(spared.ids),
                                   .only_paused = spared.is_only_paused};
  const auto replies = co_await call_leaders<VisitSent>(own_call(control), ~LaneSet{}, request);
  SentCounts counts{.is_complete = replies.gaps.lanes.none()};
  for (const auto& part : replies.parts) {
    if (!part.reply.open) counts.is_complete = false;
    counts.open += part.reply.open.value_or(0);
    counts.cancelled += part.reply.cancelled.value_or(0);
    counts.kept += part.reply.kept.value_or(0);
  }
  co_return counts;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a call.
awaitable<Served<VisitSent::Reply>> VisitSent::serve(Call call, Request request) {
  SenderFilter sender{std::move(request.name), std::move(request.token_id)};
  if (request.action == "list") {
    SentQuery query{std::move(sender), request.open.value_or(false), request.after.value_or(""),
                    request.limit.value_or(0)};
    auto sent =
        co_await visit_lanes(call.control, std::move(request.lanes), sent_lister(std::move(query)));
    if (!sent) co_return std::unexpected{std::move(sent.error())};
    Reply listed{.commands = std::move(sent->commands), .more = sent->more};
    co_return listed;
  }
  SparedCommands spared{request.spared.value_or(std::vector<Bytes>{}),
                        request.only_paused.value_or(false)};
  auto counts = co_await visit_lanes(
      call.control, std::move(request.lanes),
      sent_counter(std::move(sender), request.action == "cancel", std::move(spared)));
  if (!counts) co_return std::unexpected{std::move(counts.error())};
  Reply counted{.open = counts->open, .cancelled = counts->cancelled, .kept = counts->kept};
  co_return counted;
}

}  // namespace naru::broker
