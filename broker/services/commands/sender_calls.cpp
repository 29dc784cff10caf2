// broker/services/commands/sender_calls.cpp
#include "broker/services/commands/sender_calls.hpp"

#include <algorithm>
#include <map>

#include <nlohmann/json.hpp>

#include "broker/calls/fleet_calls.hpp"
#include "broker/calls/page_budget.hpp"
#include "broker/services/commands/command_request.hpp"
#include "broker/session/leader/command_holds.hpp"
#include "broker/session/leader/lane_commands.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t cancellations_per_call = 2'000;

Json sender_call(const char* action, const SenderFilter& sender) {
  return {
      {"op", "sender"}, {"action", action}, {"name", sender.name}, {"token_id", sender.token_id}};
}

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

LaneVisitor sent_lister(SentQuery query) {
  return [query = std::move(query)](ShardCore& /*core*/, LaneState& lane, Json& answer) {
    PageBudget budget;
    for (const auto& [name, row] : find_sent(lane, query)) {
      if (answer["commands"].size() == query.limit || budget.is_spent()) {
        answer["more"] = true;
        return;
      }
      // As text, because a payload can already have the greatest depth of JSON.
      Bytes text = dump(command_json(row, CommandSenders::find(lane, row)));
      budget.add_entry(text.size());
      answer["commands"].push_back({name, std::move(text)});
    }
  };
}

bool is_spared(const SparedCommands& spared, LaneState& lane, const CommandRow& row) {
  return std::ranges::count(spared.ids, row.id) != 0 &&
         (!spared.is_only_paused ||
          CommandHolds::find_pause(lane, row).value_or(PauseRow{}).is_paused);
}

LaneVisitor sent_counter(SenderFilter sender, bool cancels, SparedCommands spared) {
  return [sender = std::move(sender), cancels, spared = std::move(spared)](
             ShardCore& core, LaneState& lane, Json& answer) {
    const auto count = [&answer](const char* field) {
      answer[field] = answer[field].get<std::uint64_t>() + 1;
    };
    LaneCommands& commands = core.lanes().commands();
    const bool may_cancel = cancels && core.lanes().context().decides(lane.lane());
    lane.ledger().each_open([&](const CommandRow& row) {
      if (!sender.matches(CommandSenders::find(lane, row)) || is_spared(spared, lane, row)) return;
      const bool tries = may_cancel && !commands.is_ending(lane, row) &&
                         answer["cancelled"].get<std::uint64_t>() < cancellations_per_call;
      const bool is_cancelled = tries && commands.cancel(row.device, row.id, 0);
      if (is_cancelled) count("cancelled");
      count(tries && !is_cancelled ? "kept" : "open");
    });
  };
}

}  // namespace

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<std::optional<SentPage>> list_sent_commands(Control* control, SentQuery query) {
  Json call = sender_call("list", query.sender);
  call["open"] = query.is_open_only;
  call["after"] = query.after;
  const BytesView last_device = BytesView{query.after}.substr(0, query.after.find('\0'));
  SentPage page;
  PageBudget budget;
  for (std::size_t lane = query.after.empty() ? 0 : cluster::lane_of(last_device);
       lane < cluster::lane_count; ++lane) {
    call["limit"] = query.limit - page.commands.size();
    const std::optional<Json> answer =
        co_await call_leader(control, lane, call, answer_sender_call);
    if (!answer) co_return std::nullopt;
    for (const Json& each : answer->at("commands")) {
      page.next = each.at(0).get<Bytes>();
      page.commands.push_back(each.at(1).get<Bytes>());
      budget.add_entry(page.commands.back().size());
    }
    if (answer->contains("more") || budget.is_spent()) co_return page;
    call["after"] = "";
  }
  page.next.clear();
  co_return page;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<SentCounts> count_sent_commands(Control* control, SenderFilter sender, bool cancels,
                                          SparedCommands spared) {
  Json call = sender_call(cancels ? "cancel" : "count", sender);
  call["spared"] = std::move(spared.ids);
  call["only_paused"] = spared.is_only_paused;
  auto calling = call_fleet(control, ~LaneSet{}, std::move(call), answer_sender_call);
  const LaneReplies replies = co_await std::move(calling);
  SentCounts counts{.is_complete = replies.gaps.lanes.none()};
  for (const Json& answer : replies.bodies()) {
    counts.open += answer.at("open").get<std::uint64_t>();
    counts.cancelled += answer.at("cancelled").get<std::uint64_t>();
    counts.kept += answer.at("kept").get<std::uint64_t>();
  }
  co_return counts;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): like a coroutine.
Answer answer_sender_call(Control* control, Json call) {
  SenderFilter sender{call.at("name").get<Bytes>(), call.at("token_id").get<Bytes>()};
  if (call.at("action") == "list") {
    SentQuery query{std::move(sender), call.at("open").get<bool>(), call.at("after").get<Bytes>(),
                    call.at("limit").get<std::size_t>()};
    return visit_lanes(control, call, {{"commands", Json::array()}}, sent_lister(std::move(query)));
  }
  SparedCommands spared{call.value("spared", std::vector<Bytes>{}),
                        call.value("only_paused", false)};
  return visit_lanes(
      control, call, {{"open", 0u}, {"cancelled", 0u}, {"kept", 0u}},
      sent_counter(std::move(sender), call.at("action") == "cancel", std::move(spared)));
}

}  // namespace naru::broker
