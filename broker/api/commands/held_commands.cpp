// broker/api/commands/held_commands.cpp
//
// /v1/held-commands: the commands that wait for an operator's decision. See CommandHolds.
#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/api/call/list_page.hpp"
#include "broker/api/commands/command_routes.hpp"
#include "broker/calls/all_nodes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/lane_calls.hpp"
#include "broker/calls/query_times.hpp"
#include "broker/net/http/json_text.hpp"
#include "broker/services/backup/decision_notes.hpp"
#include "broker/services/campaigns/campaign_store.hpp"
#include "broker/session/leader/lane_commands.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/time_text.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace {

constexpr std::size_t held_listed_max = 1'000;

Json held_on_shard(ShardCore& core) {
  const CommandHolds& holds = core.lanes().commands().holds();
  const CommandHolds::Names held = holds.names();
  Json part{{"count", held.size()}, {"commands", Json::array()}};
  const StoreMillis now = core.lanes().context().store_now;
  WallMillis earliest = 0;
  for (const auto& [device, id] : held) {
    LaneState& lane = core.lanes().lane(cluster::lane_of(device));
    const CommandRow& row = *lane.ledger().find(device, id);
    // Store time has measured how much of the lifetime has passed at least.
    const StoreMillis left = row.expires_at - std::min(row.expires_at, now);
    earliest = std::max(earliest, row.expires_wall - std::min(row.expires_wall, left));
    if (part["commands"].size() == held_listed_max) continue;
    const bool is_restored = holds.reason(lane, row) == CommandHolds::Reason::restore;
    part["commands"].push_back({{"device", device},
                                {"id", id},
                                {"name", row.name},
                                {"created_at", row.created_at},
                                {"expires_at", row.expires_wall},
                                {"reason", is_restored ? "restore" : "clock"}});
    if (const BytesView chosen = chosen_id(CommandSenders::find(lane, row), id); !chosen.empty())
      part["commands"].back()["chosen_id"] = chosen;
  }
  part["earliest_time"] = earliest;
  return part;
}

// Returns none unless this node leads the record set.
awaitable<std::vector<Campaign>> find_held_campaigns(Control* control) {
  std::vector<Campaign> held;
  if (control->home_elsewhere(RecordSet::key) != 0) co_return held;
  std::optional<StoredCampaigns> stored = co_await peek_campaigns(control);
  if (stored) held = std::move(stored->campaigns);
  std::erase_if(held, [](const Campaign& each) { return each.stage != Campaign::Stage::held; });
  co_return held;
}

// Its unsent commands are listed as one, without a device.
Json held_campaign_part(const Campaign& campaign) {
  const Json command = parse_json(campaign.plan.command).value_or(Json::object());
  const Json listed{{"device", ""},
                    {"id", campaign.command_id()},
                    {"name", command.value("name", "")},
                    {"created_at", campaign.created_at},
                    {"reason", "restore"}};
  return {
      {"count", 1}, {"commands", Json::array({listed})}, {"earliest_time", campaign.created_at}};
}

// Adds the held commands that the shard has just cancelled, in notes of a bounded size.
void add_cancelled(ShardCore& core, const CommandHolds::Names& held, std::vector<Decision>& notes) {
  constexpr std::size_t commands_per_note = 200;
  for (const auto& [device, id] : held) {
    LaneState& lane = core.lanes().lane(cluster::lane_of(device));
    const CommandRow* const row = core.lanes().commands().latest(lane, device, id);
    if (row == nullptr || state_of(*row) != CommandState::cancelled) continue;
    if (notes.empty() || notes.back().commands.size() == commands_per_note) notes.emplace_back();
    notes.back().commands.push_back({device, id});
  }
}

// Returns nothing if a change was not committed. Adds the cancellations to `notes`.
awaitable<std::optional<std::size_t>> decide_here(Control* control, bool releases,
                                                  std::shared_ptr<std::vector<Decision>> notes) {
  const auto count = std::make_shared<std::size_t>(0);
  const std::function<bool(ShardCore&, std::uint64_t)> decide =
      [count, releases, notes](ShardCore& core, std::uint64_t request) {
        const Bytes device = core.lanes().commands().holds().find_any_device();
        const CommandHolds::Names held = core.lanes().commands().holds().names();
        *count += core.lanes().commands().decide_held(releases);
        if (!releases) add_cancelled(core, held, *notes);
        if (!device.empty()) core.lanes().await_commits(device, request);
        return !device.empty();
      };
  for (std::uint16_t shard = 0; shard < control->shards(); ++shard) {
    const bool is_committed = co_await control->commit(shard, decide);
    if (!is_committed) co_return std::nullopt;
  }
  std::vector<Campaign> campaigns = co_await find_held_campaigns(control);
  for (Campaign& each : campaigns) {
    each.stage = releases ? Campaign::Stage::running : Campaign::Stage::cancelled;
    const bool is_written = co_await write_campaign(control, &each);
    if (!is_written) co_return std::nullopt;
    if (!releases) notes->emplace_back().campaigns.push_back(each.id);
    ++*count;
  }
  if (releases) control->accept_clock();
  if (*count != 0)
    log(Severity::notice, "held_commands_decided", {{releases ? "released" : "cancelled", *count}});
  co_return *count;
}

Bytes clock_text(WallMillis time) {
  Bytes text;
  append_iso_time(text, static_cast<std::int64_t>(time), 0);
  return text;
}

// A slow clock cannot tell which commands have expired. All nodes are asked before any decides,
// because a node that accepts its clock vouches for it to the others.
awaitable<std::optional<HttpResponse>> refuse_slow_clock(const Call* call) {
  constexpr WallMillis tolerance = 10'000;
  const Result<WallMillis> of_caller = query_time(call->request.query, "now", 0);
  if (!of_caller) co_return refuse(of_caller.error());
  if (call->control->has_synchronized_clock()) co_return std::nullopt;
  auto listing = call_lanes({call->derive("GET", "/v1/held-commands"), list_held_commands});
  const LaneReplies replies = co_await std::move(listing);
  const auto of_store =
      merge_held_commands(replies.bodies(), {}).at("earliest_time").get<WallMillis>();
  const WallMillis own = call->control->wall(), known = std::max(of_store, *of_caller);
  if (known <= own + tolerance) co_return std::nullopt;
  const char* const source = known == of_store ? "the stored commands prove " : "your clock shows ";
  co_return refuse(409, "the broker's clock shows " + clock_text(own) + ", but " + source +
                            clock_text(known) +
                            ", so expired commands could be delivered; set or synchronize the "
                            "clock, or cancel the commands");
}

Answer decide_everywhere(Call call, bool releases) {
  if (releases && !is_local(call.request)) {
    std::optional<HttpResponse> refusal = co_await refuse_slow_clock(&call);
    if (refusal) co_return std::move(*refusal);
  }
  const auto notes = std::make_shared<std::vector<Decision>>();
  const std::optional<std::size_t> own = co_await decide_here(call.control, releases, notes);
  for (Decision& each : *notes) {
    const bool is_noted = co_await note_decision(call, std::move(each));
    if (!is_noted) break;  // Each further one would wait as long.
  }
  if (is_local(call.request)) co_return own ? reply(Json{{"count", *own}}) : not_committed();
  // A release also accepts the clock of a node that leads no lane.
  const OtherNodes others =
      co_await ask_others(call.control, make_request("POST", call.request.target));
  std::size_t count = own.value_or(0);
  for (const OtherNodes::Told& each : others.told)
    count += parse_json(each.body).value_or(Json::object()).value("count", std::size_t{0});
  auto calling = call_lanes({call, releases ? release_held_commands : cancel_held_commands});
  const LaneReplies replies = co_await std::move(calling);
  for (const Json& part : replies.bodies()) count += part.at("count").get<std::size_t>();
  if (replies.gaps.lanes.none()) co_return reply(Json{{"count", count}});
  co_return refuse(503, "not all lanes could store the decision; see naru status, and try again");
}

}  // namespace

Json merge_held_commands(const std::vector<Json>& parts, const Query& /*query*/) {
  std::size_t count = 0;
  WallMillis earliest = 0;
  std::vector<Json> commands;
  for (const Json& part : parts) {
    earliest = std::max(earliest, part.value("earliest_time", WallMillis{0}));
    count += part.at("count").get<std::size_t>();
    commands.insert(commands.end(), part.at("commands").begin(), part.at("commands").end());
  }
  std::ranges::sort(commands, {}, [](const Json& each) {
    return std::pair{each.at("device").get<Bytes>(), each.at("id").get<Bytes>()};
  });
  commands.resize(std::min(commands.size(), held_listed_max));
  return {{"count", count}, {"commands", commands}, {"earliest_time", earliest}};
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
Answer add_clock_warning(Call call, HttpResponse held) {
  Json body = parse_json(held.body).value_or(Json::object());
  if (body.value("count", 0) == 0 || call.control->has_synchronized_clock()) co_return held;
  body["warnings"].push_back("the broker's clock is not synchronized and shows " +
                             clock_text(call.control->wall()) +
                             "; if it is slow, a release delivers expired commands");
  held.body = dump(body);
  co_return held;
}

Answer list_held_commands(Call call) {
  std::vector<Json> parts = co_await ask_all<Json>(call.control, held_on_shard);
  const std::vector<Campaign> campaigns = co_await find_held_campaigns(call.control);
  for (const Campaign& each : campaigns) parts.push_back(held_campaign_part(each));
  co_return reply(merge_held_commands(parts, call.request.query));
}

Answer release_held_commands(Call call) { return decide_everywhere(std::move(call), true); }

Answer cancel_held_commands(Call call) { return decide_everywhere(std::move(call), false); }

}  // namespace naru::broker
