// broker/services/commands/submit_command.cpp
#include "broker/services/commands/submit_command.hpp"

#include "broker/calls/full_disk.hpp"
#include "broker/calls/peer_call.hpp"
#include "broker/services/audit/audit_log.hpp"
#include "broker/services/backup/decision_notes.hpp"
#include "broker/services/commands/sender_limit.hpp"
#include "broker/services/commands/stored_command.hpp"
#include "broker/services/set/service_set.hpp"
#include "broker/session/leader/command_quota.hpp"
#include "broker/session/leader/lane_commands.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/json/exact_json.hpp"

namespace naru::broker {
namespace {

constexpr const char* passes_member = "passes";

HttpResponse refuse_for_now(BytesView reason) {
  return reply(Json{{"error", reason}, {passes_member, true}}, 409);
}

HttpResponse refuse_used_id(const GuardedCommand& row) {
  return refuse(409, "the id '" + row.id + "' is already used by another command, '" + row.name +
                         "' with " + row.payload.substr(0, 200) +
                         (row.group.empty() ? "" : " in group '" + row.group + "'") +
                         "; use a different id for a new command");
}

SubmitCommand::Reply describe_stored(const GuardedCommand& row, bool is_created = false) {
  return {is_created, dump(guarded_command_json(row))};
}

HttpRequest command_route_request(const SubmitCommand::Request& request) {
  return make_request("POST", write_path({"v1", "devices", request.device, "commands"}),
                      request.command);
}

// Returns the milliseconds since the request reached the node that the sender asked. It counts
// only whole seconds, because the clocks of two nodes never agree exactly.
std::uint64_t request_age(const SubmitCommand::Request& request, WallMillis now) {
  std::uint64_t age = age_on_this_node(request.arrival);
  const WallMillis arrived_at = request.caller.arrived_at;
  if (arrived_at != 0 && arrived_at < now) age = std::max(age, now - arrived_at);
  return age - age % 1000;
}

bool is_same_payload(BytesView stored, BytesView wanted) {
  const auto a = parse_json(stored), b = parse_json(wanted);
  return a && b ? is_same_json(*a, *b) : stored == wanted;
}

bool is_same_command(const GuardedCommand& row, const CommandRequest& wanted) {
  return row.name == wanted.name && is_same_payload(row.payload, wanted.payload) &&
         row.group == wanted.group && row.guard == wanted.guard;
}

struct LedgerOutcome {
  bool is_created = false;
  std::optional<HttpResponse> refusal;
  Decision superseded;  // A restore must not bring these commands back.
};

// Resumes when the command is on disk, or at once if its id is taken. Returns false if the store
// did not take it.
awaitable<bool> commit_command(Control* control, NewCommand command,
                               std::shared_ptr<LedgerOutcome> outcome) {
  const std::uint16_t shard = control->shard_of(command.device);
  std::function<bool(ShardCore&, std::uint64_t)> run = [command = std::move(command),
                                                        outcome = std::move(outcome)](
                                                           ShardCore& core, std::uint64_t request) {
    if (!core.lanes().commands().is_granted(command)) {
      outcome->refusal = refuse(
          403, "the node that leads this device lacks the command_grant; reload it on every node");
    } else if (const auto full = core.lanes().commands().check_room(command)) {
      outcome->refusal = command.sender.mqtt && full->is_passing ? refuse_for_now(full->text)
                                                                 : refuse(409, full->text);
    }
    if (outcome->refusal) return false;
    outcome->is_created = core.lanes().submit(command, request);
    if (!outcome->is_created || command.group.empty()) return true;
    LaneState& lane = core.lanes().lane(cluster::lane_of(command.device));
    // The ledger has them as open until the commit.
    for (Bytes& id : lane.ledger().open_in_group(command.device, command.group)) {
      const CommandRow* const row = core.lanes().commands().latest(lane, command.device, id);
      if (row != nullptr && state_of(*row) == CommandState::superseded)
        outcome->superseded.commands.push_back({command.device, std::move(id)});
    }
    return true;
  };
  return control->commit(shard, std::move(run));
}

awaitable<bool> report_again(Control* control, NewCommand command) {
  const std::uint16_t shard = control->shard_of(command.device);
  return control->commit(shard,
                         [command = std::move(command)](ShardCore& core, std::uint64_t request) {
                           return core.lanes().commands().report_again(command, request);
                         });
}

// NOLINTBEGIN(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<SubmittedCommand> check_and_submit(Call from, CommandSubmission submission) {
  SubmitCommand::Request& request = submission.request;
  if (!submission.commands.empty()) {
    const auto command = parse_command(request.command);
    if (!command) co_return std::unexpected{refuse(command.error())};
    const SenderLimit limit{request.caller.sender.name, submission.commands, submission.groups};
    std::optional<HttpResponse> refusal = co_await limit.check_command(from.control, *command);
    if (refusal) co_return std::unexpected{std::move(*refusal)};
  }
  request.caller.arrived_at = from.control->wall() - age_on_this_node(request.arrival);
  SubmittedCommand stored = co_await call_owner<SubmitCommand>(from, request.device, request);
  if (!stored) stored.error() = explain_full_disk(*from.control, std::move(stored.error()));
  co_return stored;
}

}  // namespace

awaitable<SubmittedCommand> submit_command(Call from, CommandSubmission submission) {
  AuditLog* const audit = from.services->audit;
  std::optional<Json> record;
  if (submission.request.caller.sender.mqtt) {
    // An audit record describes a change by its route.
    HttpRequest described = command_route_request(submission.request);
    described.caller = submission.request.caller.sender.name;
    described.peer.address = submission.address;
    record = audit->begin(described, "sendCommand", true);
  }
  SubmittedCommand stored = co_await check_and_submit(std::move(from), std::move(submission));
  if (!record) co_return stored;
  const HttpResponse outcome = encode_reply<SubmitCommand>(stored);
  co_await audit->finish(std::move(*record), &outcome);
  co_return stored;
}

awaitable<SubmittedCommand> SubmitCommand::serve(Call call, Request request) {
  Control* const control = call.control;
  if (!control->takes_commands()) co_return std::unexpected{refuse(409, commands_are_off)};
  const Bytes& device = request.device;
  if (const auto checked = check_device(device); !checked)
    co_return std::unexpected{refuse(checked.error())};
  const auto wanted = parse_command(request.command);
  if (!wanted) co_return std::unexpected{refuse(wanted.error())};
  if (const auto fits = check_format(*wanted, control->format().version); !fits)
    co_return std::unexpected{refuse(fits.error())};
  const CommandSender& sender = request.caller.sender;
  const Result<Bytes> id =
      wanted->id.empty() ? Result<Bytes>{new_command_id()} : own_id(sender, wanted->id);
  if (!wanted->id.empty() && sender.is_limited) {
    const MaybeCommand earlier = co_await ask_command(control, device, wanted->id);
    if (earlier && may_have_sent_earlier(request.caller, earlier->sender) &&
        is_same_command(*earlier, *wanted))
      co_return describe_stored(*earlier);
  }
  if (!id) co_return std::unexpected{refuse(id.error())};
  const WallMillis wall = control->wall();
  const StoreMillis now = control->store_now();
  const std::uint64_t age = request_age(request, wall);
  NewCommand command = new_command(*wanted, sender, wall - age, now - std::min(now, age));
  command.device = device;
  command.id = *id;
  const auto outcome = std::make_shared<LedgerOutcome>();
  const bool is_committed = co_await commit_command(control, command, outcome);
  if (outcome->refusal) co_return std::unexpected{std::move(*outcome->refusal)};
  if (!is_committed) co_return std::unexpected{not_committed()};
  MaybeCommand row = co_await ask_command(control, device, command.id);
  if (!outcome->superseded.commands.empty()) co_await note_decision(call, outcome->superseded);
  if (row && outcome->is_created) co_return describe_stored(*row, true);
  // Another request is committing a command with this id.
  const Patience patience{call.request, wait_seconds_max};
  while (!row && !patience.over() && control->home_elsewhere(device) == 0) {
    co_await Patience::pause();
    row = co_await ask_command(control, device, command.id);
  }
  if (!row) co_return std::unexpected{not_committed()};
  if (!is_same_command(*row, *wanted)) co_return std::unexpected{refuse_used_id(*row)};
  if (sender.mqtt) {
    const bool is_reported = co_await report_again(control, std::move(command));
    if (!is_reported) co_return std::unexpected{not_committed()};
  }
  co_return describe_stored(*row);
}
// NOLINTEND(performance-unnecessary-value-param)

HttpRequest SubmitCommand::to_request(const Request& request) {
  HttpRequest encoded = command_route_request(request);
  encoded.arrival = request.arrival;
  attach_caller(encoded, request.caller);
  return encoded;
}

std::optional<SubmitCommand::Request> SubmitCommand::from_request(const HttpRequest& request) {
  return Request{request.path[2], request.body, caller_of(request), request.arrival};
}

HttpResponse SubmitCommand::to_response(const Reply& stored) {
  return {stored.is_created ? 201U : 200U, stored.command, {}};
}

std::optional<SubmitCommand::Reply> SubmitCommand::from_response(const HttpResponse& response) {
  return Reply{response.status == 201, response.body};
}

bool is_refused_for_now(const HttpResponse& refusal) {
  return refusal.status == 409 &&
         parse_json(refusal.body).value_or(Json::object()).contains(passes_member);
}

}  // namespace naru::broker
