// /v1/devices/DEVICE/commands: what is asked of devices, and what became of it.

#include <nlohmann/json.hpp>

#include "broker/api/call/list_pieces.hpp"
#include "broker/api/clients/client_routes.hpp"
#include "broker/api/commands/command_history.hpp"
#include "broker/api/commands/command_routes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/peer_call.hpp"
#include "broker/services/backup/decision_notes.hpp"
#include "broker/services/commands/command_request.hpp"
#include "broker/services/commands/request_caller.hpp"
#include "broker/services/commands/submit_command.hpp"
#include "broker/session/leader/lane_commands.hpp"
#include "broker/shard/shard_core.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

namespace {

HttpResponse reply_with(const GuardedCommand& command) {
  return reply(guarded_command_json(command));
}

// Returns the text, after asking the node of the device's connection if that may help.
// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<Bytes> complete_queued_reason(Control* control, Bytes device, QueuedReason reason) {
  if (reason.topic_to_explain.empty()) co_return reason.text;
  Call call = own_call(control).derive("GET", write_path({"v1", "clients", device}));
  set_parameter(call.request, "topic", reason.topic_to_explain);
  const HttpResponse response = co_await get_client(std::move(call));
  const std::optional<Json> client = parse_json(response.body);
  if (!client || !client->contains("delivery")) co_return Bytes{};
  const Json& delivery = client->at("delivery");
  co_return delivery.at("receives").get<bool>() ? Bytes{}
                                                : delivery.at("reasons").back().get<Bytes>();
}

// Returns the commands with this chosen id, or none if a command has this id.
std::vector<ChosenIdMatch> commands_chosen_as(const LaneState& lane, BytesView device,
                                              BytesView id) {
  std::vector<ChosenIdMatch> matches;
  if (id.empty() || lane.ledger().find(device, id) != nullptr) return matches;
  const auto add = [&](const CommandRow& row) {
    const CommandSender sender = CommandSenders::find(lane, row);
    if (chosen_id(sender, row.id) == id) matches.push_back({row.id, sender.name});
    return true;
  };
  lane.ledger().each_of(device, add, id);
  std::ranges::sort(matches, {}, &ChosenIdMatch::stored_id);
  return matches;
}

// Replaces a chosen id in the request's path with the stored one. See own_ids.hpp.
awaitable<std::optional<HttpResponse>> resolve_chosen_command(Call* call) {
  if (!finds_by_chosen_id(call->request)) co_return std::nullopt;
  std::vector<Bytes>& path = call->request.path;
  Question<std::vector<ChosenIdMatch>> question = [device = path[2],
                                                   id = path[4]](ShardCore& core) {
    return commands_chosen_as(core.lanes().lane(cluster::lane_of(device)), device, id);
  };
  auto asking = ask<std::vector<ChosenIdMatch>>(call->control, call->control->shard_of(path[2]),
                                                std::move(question));
  const std::vector<ChosenIdMatch> matches = co_await std::move(asking);
  co_return use_only_match(matches, path[4]);
}

HttpResponse no_such_command(BytesView device, BytesView id) {
  return refuse(404, "device '" + Bytes{device} + "' has no command '" + Bytes{id} + "'");
}

// Resumes when the command has another number of steps, or is gone. Polling copies no payload.
awaitable<void> await_step(Control* control, Bytes device, Bytes id, std::size_t steps,
                           Patience patience) {
  const Question<bool> question = [device, id, steps](ShardCore& core) {
    const CommandRow* const row =
        core.lanes().lane(cluster::lane_of(device)).ledger().find(device, id);
    return row == nullptr || row->steps.size() != steps;
  };
  for (bool has_changed = false; !has_changed && !patience.over();) {
    auto pausing = Patience::pause();
    co_await std::move(pausing);
    auto asking = ask<bool>(control, control->shard_of(device), question);
    has_changed = co_await std::move(asking);
  }
}

}  // namespace

// POST /v1/devices/DEVICE/commands
Answer post_command(Call call) { return answer_call<SubmitCommand>(std::move(call)); }

// GET /v1/devices/DEVICE/commands/ID?wait=S&version=V
Answer get_command(Call call) {
  auto resolving = resolve_chosen_command(&call);
  std::optional<HttpResponse> refusal = co_await std::move(resolving);
  if (refusal) co_return std::move(*refusal);
  const Bytes device = call.request.path[2];
  const Bytes id = call.request.path[4];
  const auto wait = number_parameter(call.request.query, "wait", {0, wait_seconds_max, 0});
  if (!wait) co_return refuse(wait.error());
  const auto version = number_parameter(call.request.query, "version", {0, 1'000'000, 0});
  if (!version) co_return refuse(version.error());
  const bool any_change = !call.request.query.contains("version");
  Patience patience{call.request, *wait};
  std::size_t seen = static_cast<std::size_t>(*version);
  for (bool first = true;; first = false) {
    auto asking = ask_command(call.control, device, id);
    MaybeCommand row = co_await std::move(asking);
    if (!row) co_return no_such_command(device, id);
    // Without a version the wait is for whatever comes next.
    if (first && any_change) seen = row->steps.size();
    // Behind an end nothing follows.
    const bool news = row->steps.size() > seen || has_ended(state_of(*row));
    if (news || patience.over()) {
      auto explaining = complete_queued_reason(call.control, device, row->reason);
      Bytes reason = co_await std::move(explaining);
      row->reason.text = std::move(reason);
      co_return reply_with(*row);
    }
    auto waiting = await_step(call.control, device, id, row->steps.size(), patience);
    row.reset();
    co_await std::move(waiting);
  }
}

// GET /v1/devices/DEVICE/commands
Answer list_commands(Call call) {
  const Bytes device = call.request.path[2];
  const PieceRequest piece = piece_request(call.request);
  auto query = parse_history_query(call.request.query, piece.after);
  if (!query) co_return refuse(query.error());
  const bool is_paged = query->limit.has_value();
  if (!is_paged) query->budget = piece.budget;
  Question<HistoryPage> question = [device, query = std::move(*query)](ShardCore& core) {
    return history_page(core, device, query);
  };
  auto asking = ask<HistoryPage>(call.control, call.control->shard_of(device), std::move(question));
  const HistoryPage page = co_await std::move(asking);
  Json body;
  Json& list = body["commands"] = Json::array();
  for (const ListedCommand& each : page.commands) list.push_back(listed_command_json(each));
  if (!is_paged) co_return reply_with_piece(piece, "commands", std::move(list), page.next);
  if (!page.next.empty()) body["next"] = page.next;
  co_return reply(body);
}

// DELETE /v1/devices/DEVICE/commands/ID
Answer cancel_command(Call call) {
  auto resolving = resolve_chosen_command(&call);
  std::optional<HttpResponse> refusal = co_await std::move(resolving);
  if (refusal) co_return std::move(*refusal);
  const Bytes device = call.request.path[2];
  const Bytes id = call.request.path[4];
  auto cancelled = std::make_shared<bool>(false);
  std::function<bool(ShardCore&, std::uint64_t)> cancel =
      [device, id, cancelled](ShardCore& core, std::uint64_t request) {
        *cancelled = core.lanes().cancel(device, id, request);
        return *cancelled;
      };
  auto committing = call.control->commit(call.control->shard_of(device), std::move(cancel));
  const bool committed = co_await std::move(committing);
  if (!committed) co_return not_committed();
  if (*cancelled) {
    Decision decision;
    decision.commands.push_back({device, id});
    co_await note_decision(call, std::move(decision));
  }
  auto asking = ask_command(call.control, device, id);
  const MaybeCommand row = co_await std::move(asking);
  if (!row) co_return no_such_command(device, id);
  if (!*cancelled) {
    co_return refuse(
        409, "command '" + id + "' cannot be cancelled, it is " +
                 Bytes{has_ended(state_of(*row)) ? name(state_of(*row))
                                                 : "sent by a mapping or in ChirpStack's queue"} +
                 "; send another command instead");
  }
  co_return reply_with(*row);
}

}  // namespace naru::broker
