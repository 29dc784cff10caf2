// broker/fleet/aws_iot/lane_jobs.cpp
#include "broker/fleet/aws_iot/lane_jobs.hpp"

#include <algorithm>
#include <tuple>

#include "broker/fleet/firmware/lane_firmware.hpp"
#include "broker/fleet/lane/device_replies.hpp"
#include "broker/session/command/command_ending.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "broker/session/leader/device_event.hpp"
#include "broker/session/leader/lane_clients.hpp"
#include "broker/session/leader/lane_commands.hpp"
#include "broker/session/leader/lane_outboxes.hpp"
#include "broker/session/publish/publisher.hpp"
#include "broker/session/topics/device_topics.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t jobs_notified_max = 10, jobs_listed_max = 1'000;

ExecutionError no_execution(BytesView id) {
  return {"ResourceNotFound", "There is no execution '" + Bytes{id} + "'"};
}

auto job_order(const CommandRow& row, CommandState state) {
  return std::tuple{!is_job_in_progress(state), row.created_at, BytesView{row.id}};
}

bool is_job_overdue(const CommandRow& row, const LaneContext& context) {
  return due_at(row) <= context.store_now;
}

// Returns true if start-next has started the job, and the device has not reported on it since.
// start_next() marks a `running` job by a second step `delivered`, where the difference matters.
bool awaits_first_report(const CommandRow& row) {
  using enum CommandState;
  const std::size_t steps = row.steps.size();
  return state_of(row) == accepted ||
         (state_of(row) == running && steps >= 3 && row.steps[steps - 3].state == delivered &&
          row.steps[steps - 2].state == delivered);
}

// An overdue job stays in the lists, so that its device can report on it, but is never the next.
std::vector<const CommandRow*> without_overdue(std::vector<const CommandRow*> rows,
                                               const LaneContext& context) {
  std::erase_if(rows, [&](const CommandRow* row) { return is_job_overdue(*row, context); });
  return rows;
}

// Returns true if the command was ended for its device, which may still work on it.
bool was_withdrawn_from_device(const CommandRow& row) {
  return has_ended(state_of(row)) && !device_may_report(state_of(row)) &&
         has_step(row, CommandState::delivered);
}

// A device's first report also adds the step `delivered`, in the same record.
std::optional<CommandState> state_before_last_record(const CommandRow& row) {
  if (state_of(row) == CommandState::queued) return std::nullopt;
  return row.steps[row.steps.size() - 2].state;
}

Bytes job_topic(BytesView thing, BytesView rest) {
  return Bytes{"$aws/things/"}.append(thing).append("/jobs/").append(rest);
}

// The format comes last in the topic of a command's response.
Bytes execution_reply_topic(BytesView topic, bool is_command, BytesView verdict) {
  if (!is_command) return Bytes{topic}.append("/").append(verdict);
  return Bytes{topic.substr(0, topic.rfind('/') + 1)}.append(verdict).append("/json");
}

}  // namespace

// ---- which commands are jobs -------------------------------------------------------------------

bool LaneJobs::is_job(const CommandRow& row) const {
  const bool is_in_session =
      context_.led(cluster::lane_of(row.device)).find_session(row.session) != nullptr;
  if (row.name.starts_with(command_only_prefix) || is_in_session ||
      has_step(row, CommandState::sent))
    return false;
  if (row.name.starts_with(job_only_prefix) || state_of(row) != CommandState::queued) return true;
  const Presence* const presence = clients_.find(row.device);
  return presence == nullptr || !presence->takes_commands;
}

bool LaneJobs::is_held(LaneState& lane, const CommandRow& row) {
  using enum verdict::Wait::Reason;
  return waits_for(commands_.pass_gate(lane, row, CommandPurpose::preview),
                   {clock, restore, pause, sender, waiting_guard});
}

LaneJobs::Rows LaneJobs::pending(LaneState& lane, BytesView device) {
  Rows rows;
  for (const CommandRow* stored : lane.ledger().open_of(device)) {
    const CommandRow* const row = commands_.latest(lane, device, stored->id);
    const bool is_open = !has_ended(state_of(*row)) && due_at(*row) > context_.store_now;
    if (is_open && is_job(*row) && !is_held(lane, *row)) rows.push_back(row);
  }
  std::ranges::sort(rows, {},
                    [](const CommandRow* row) { return job_order(*row, state_of(*row)); });
  return rows;
}

bool LaneJobs::hand_out(LaneState& lane, const CommandRow& row) {
  if (state_of(row) > CommandState::delivered) return true;
  if (context_.settings.planted != PlantedFault::job_without_guard &&
      !send_of(commands_.pass_gate(lane, row, CommandPurpose::delivery)))
    return false;
  commands_.step(lane, Bytes{row.device}, Bytes{row.id}, CommandState::delivered, true);
  return true;
}

std::optional<verdict::Send> LaneJobs::allow_document(LaneState& lane, const CommandRow& row) {
  if (!has_ended(state_of(row)) && is_job_overdue(row, context_)) return std::nullopt;
  const bool is_queued = state_of(row) == CommandState::queued;  // Only other programs get it.
  const CommandPurpose purpose = is_queued || awaits_first_report(row)
                                     ? CommandPurpose::started_job
                                     : CommandPurpose::reported_job;
  return send_of(commands_.pass_gate(lane, row, purpose));
}

Bytes LaneJobs::document_of(const std::optional<verdict::Send>& send, bool reaches_rule) {
  if (!send) return {};
  const Bytes document = job_document(*send);
  return reaches_rule ? document : firmware_.fill_placeholders(*send, document);
}

const CommandRow* LaneJobs::next_job(LaneState& lane, const Rows& rows, bool is_fetch) {
  for (const CommandRow* row : without_overdue(rows, context_)) {
    if (!is_fetch || hand_out(lane, *row)) return row;
  }
  return nullptr;
}

const CommandRow* LaneJobs::find_job(const Exchange& exchange) {
  const AwsRequest& request = exchange.request;
  std::optional<std::uint64_t> number;
  if (!exchange.message.read_number("executionNumber", number) || number.value_or(1) != 1) {
    return nullptr;
  }
  const CommandRow* const row = commands_.latest(exchange.lane, request.thing, request.name);
  if (row == nullptr || !is_job(*row)) return nullptr;
  const bool is_update = request.kind == AwsRequest::Kind::job_update;
  const bool is_fetch = exchange.message.flag("includeJobDocument", !is_update);
  if (!is_fetch && state_of(*row) != CommandState::queued) return row;
  if (is_held(exchange.lane, *row)) return nullptr;
  if (is_fetch || (is_update && LaneGuards::find(exchange.lane, *row)))
    hand_out(exchange.lane, *row);
  return commands_.latest(exchange.lane, request.thing, request.name);
}

// ---- requests ----------------------------------------------------------------------------------

void LaneJobs::on(const hop::StreamAppend& append, const AwsRequest& request) {
  const storage::MessageView& view = append.message.message->view();
  const bool is_command = request.kind == AwsRequest::Kind::command_response;
  UnitDraft unit{context_.units};
  Exchange exchange{context_.led(append.lane), request, AwsMessage{view.payload},
                    append.repeat != Repeat::none, unit};
  // Only the thing's own connection is known in this lane, and just after a failover not even
  // that. Any other connection has to subscribe.
  const bool is_private = !is_command && view.sender == request.thing;
  const Presence* const presence = is_private ? clients_.find(request.thing) : nullptr;
  exchange.reaches_rule = presence == nullptr && replies_.has_rule(Bytes{view.topic} + "/accepted");
  const Outcome error = serve(exchange);
  if (error) {
    exchange.response.text(is_command ? "error" : "code", error->code);
    exchange.response.text(is_command ? "errorMessage" : "message", error->message);
  }
  if (is_command) exchange.response.text("executionId", request.name);
  DeviceReplies::Reply reply{
      execution_reply_topic(view.topic, is_command, error ? "rejected" : "accepted"),
      is_command ? exchange.response.finish()
                 : exchange.message.finish_response(exchange.response, context_.wall)};
  if (presence != nullptr) reply.connection = presence->connection;
  reply.is_instruction = !is_command;
  replies_.add(request.thing, std::move(reply));
  commands_.finish_report(request.thing, append.reply, unit);
}

LaneJobs::Outcome LaneJobs::serve(Exchange& exchange) {
  using enum AwsRequest::Kind;
  if (auto error = check_job_request(exchange.message)) return error;
  switch (exchange.request.kind) {
    case jobs_get: list(exchange); return std::nullopt;
    case jobs_start_next: start_next(exchange); return std::nullopt;
    case job_get: return describe(exchange);
    case job_update: return update(exchange);
    case command_response: return take_command_response(exchange);
    default: return ExecutionError{"InvalidTopic", "The topic names no operation on jobs"};
  }
}

void LaneJobs::list(Exchange& exchange) {
  Rows rows = pending(exchange.lane, exchange.request.thing);
  rows.resize(std::min(rows.size(), jobs_listed_max));
  exchange.response.raw("inProgressJobs", job_summaries_json(rows, true));
  exchange.response.raw("queuedJobs", job_summaries_json(rows, false));
}

void LaneJobs::start_next(Exchange& exchange) {
  const BytesView thing = exchange.request.thing;
  const CommandRow* const row = next_job(exchange.lane, pending(exchange.lane, thing), true);
  if (row == nullptr) return;
  const Bytes id = row->id;
  const auto send = allow_document(exchange.lane, *row);
  if (!is_job_in_progress(state_of(*row))) {
    // This response can be lost, so each later fetch checks the guard and the sender's token again.
    const bool has_checks = LaneGuards::find(exchange.lane, *row) ||
                            CommandSenders::find(exchange.lane, *row).is_limited;
    if (has_checks)
      commands_.append_step(exchange.lane, thing, id, CommandState::delivered, {}, exchange.unit,
                            true);
    commands_.append_step(exchange.lane, thing, id, CommandState::running,
                          exchange.message.member("statusDetails").raw, exchange.unit);
  }
  const CommandRow& job = *commands_.latest(exchange.lane, thing, id);
  // A job whose document has left must not stay in the queue.
  NARU_INVARIANT(!send || is_job_in_progress(state_of(job)));
  exchange.response.raw("execution",
                        job_execution_json(job, document_of(send, exchange.reaches_rule)));
}

LaneJobs::Outcome LaneJobs::describe(Exchange& exchange) {
  const bool is_next = exchange.request.name == "$next";
  const bool is_fetch = exchange.message.flag("includeJobDocument", true);
  const CommandRow* const row =
      is_next ? next_job(exchange.lane, pending(exchange.lane, exchange.request.thing), is_fetch)
              : find_job(exchange);
  if (row == nullptr) return is_next ? Outcome{} : no_execution(exchange.request.name);
  const auto send = is_fetch ? allow_document(exchange.lane, *row) : std::nullopt;
  exchange.response.raw("execution",
                        job_execution_json(*row, document_of(send, exchange.reaches_rule)));
  return std::nullopt;
}

LaneJobs::Outcome LaneJobs::update(Exchange& exchange) {
  const AwsMessage& message = exchange.message;
  std::optional<std::uint64_t> expected;
  if (!message.read_number("expectedVersion", expected)) {
    return ExecutionError{"InvalidRequest", "expectedVersion must be a whole number"};
  }
  const CommandRow* row = find_job(exchange);
  if (row == nullptr) return no_execution(exchange.request.name);
  const auto send = message.flag("includeJobDocument", false) ? allow_document(exchange.lane, *row)
                                                              : std::nullopt;
  CommandState state{};
  Outcome error = read_execution_status(message, true, state);
  const BytesView details = message.member("statusDetails").raw;
  const std::uint64_t version = job_version(*row);
  // The ledger stops counting progress reports, but the device may count on.
  if (row->steps.size() >= LaneCommands::progress_steps_max && expected > version) expected.reset();
  const bool was_applied = exchange.is_repeat && state == state_of(*row) &&
                           (details.empty() || details == row->result) &&
                           expected.value_or(version - 1) == version - 1;
  const bool is_new = !error && !was_applied;
  if (is_new && expected.value_or(version) != version) {
    error = {"VersionMismatch", "The execution has version " + std::to_string(version)};
    // A withdrawal raises the version.
    commands_.note_late_result(exchange.lane, *row, state, details, exchange.unit);
  } else if (is_new) {
    error = report(exchange, state, details);
  }
  row = commands_.latest(exchange.lane, exchange.request.thing, exchange.request.name);
  if (error || message.flag("includeJobExecutionState", false)) {
    exchange.response.raw("executionState", job_state_json(*row));
  }
  if (!error && send)
    exchange.response.raw("jobDocument", document_of(send, exchange.reaches_rule));
  return error;
}

LaneJobs::Outcome LaneJobs::take_command_response(Exchange& exchange) {
  const AwsRequest& request = exchange.request;
  const CommandRow* const row = commands_.latest(exchange.lane, request.thing, request.name);
  if (row == nullptr) return no_execution(request.name);
  CommandState state{};
  if (auto error = read_execution_status(exchange.message, false, state)) return error;
  if (exchange.is_repeat && has_ended(state) && state == state_of(*row)) return std::nullopt;
  JsonObjectWriter members;
  for (const char* const name : {"statusReason", "result"}) {
    const BytesView value = exchange.message.member(name).raw;
    if (!value.empty()) members.raw(name, value);
  }
  const Bytes result = members.finish();
  return report(exchange, state, result == "{}" ? BytesView{} : result);
}

LaneJobs::Outcome LaneJobs::report(Exchange& exchange, CommandState state, BytesView result) {
  const Bytes refusal =
      commands_.check_room(exchange.lane, exchange.request.thing, exchange.request.name, result);
  if (!refusal.empty()) {
    ++context_.counters.refused_results;
    return ExecutionError{"RequestThrottled", refusal};
  }
  if (commands_.append_step(exchange.lane, exchange.request.thing, exchange.request.name, state,
                            result, exchange.unit, true)) {
    return std::nullopt;
  }
  // The device gets the rejection that AWS sends, but the operator must learn what it has done.
  const CommandRow& row =
      *commands_.latest(exchange.lane, exchange.request.thing, exchange.request.name);
  commands_.note_late_result(exchange.lane, row, state, result, exchange.unit);
  const bool is_command = exchange.request.kind == AwsRequest::Kind::command_response;
  return ExecutionError{is_command ? "TerminalStateReached" : "InvalidStateTransition",
                        "The execution has already ended"};
}

// ---- notifications -----------------------------------------------------------------------------

void LaneJobs::add_event(LaneState& lane, const CommandRow& row, UnitDraft& unit) {
  const Bytes topic = job_event_topic(row);
  if (!is_job(row) || !publisher_.is_wanted(topic)) return;
  const Bytes payload = job_event_json(row);
  outboxes_.owe(lane, {storage::OutboxKind::will, row.device, 0, 0, true, 0},
                make_device_event(publisher_, row.device, topic, payload, {0, 0, context_.wall},
                                  commands_.results().event_properties(lane, row)),
                unit);
}

void LaneJobs::on_committed(LaneState& lane, const CommandRow& row) {
  // The unit that superseded it may have carried the message of the newer command.
  if (state_of(row) == CommandState::superseded && context_.decides(lane.lane())) {
    UnitDraft unit{context_.units};
    add_event(lane, row, unit);
    unit.submit(true);
  }
  const std::optional<CommandState> before = state_before_last_record(row);
  const bool was_pending = before && !has_ended(*before), is_pending = !has_ended(state_of(row));
  // An offline device asks when it connects.
  if (!may_be_online(row.device) || !has_state_topics(row.device) || !is_job(row)) return;
  const Bytes list_topic = job_topic(row.device, "notify"), next_topic = list_topic + "-next";
  const bool wants_list = was_pending != is_pending && replies_.is_wanted(list_topic);
  if (!wants_list && !replies_.is_wanted(next_topic)) return;

  const Rows listed = pending(lane, row.device), rows = without_overdue(listed, context_);
  const auto other =
      std::ranges::find_if(rows, [&](const CommandRow* each) { return each->id != row.id; });
  const auto is_first = [&](CommandState state) {
    return other == rows.end() || job_order(row, state) < job_order(**other, state_of(**other));
  };
  const bool next_changed =
      (was_pending && is_first(*before)) != (is_pending && is_first(state_of(row)));

  if (wants_list) notify_list(row.device, listed);
  if (next_changed) notify_next(lane, row.device, rows);
}

bool LaneJobs::may_be_online(BytesView device) const {
  return clients_.find(device) != nullptr || !context_.settings.fleet.client_id_suffixes.empty();
}

bool LaneJobs::is_listening(LaneState& lane, BytesView device, BytesView topic) {
  if (clients_.find(device) == nullptr) return false;
  return publisher_.has_subscriber(topic, clients_.route_of(lane, device));
}

bool LaneJobs::repeats_next(LaneState& lane, BytesView device, const Rows& listed) const {
  constexpr std::size_t recent_max = 10;
  const auto is_withdrawn_job = [&](const CommandRow& row) {
    return was_withdrawn_from_device(row) && is_job(row);
  };
  if (listed.empty())
    return std::ranges::any_of(lane.ledger().of(device, recent_max), is_withdrawn_job);
  // An empty notice would tell the device to abandon an overdue job.
  const Rows rows = without_overdue(listed, context_);
  return !rows.empty() && !is_job_in_progress(state_of(*rows.front()));
}

void LaneJobs::repeat_notices(LaneState& lane, BytesView device) {
  if (!may_be_online(device)) return;
  const Rows listed = pending(lane, device);
  const bool with_next = repeats_next(lane, device, listed);
  if (with_next || !listed.empty()) notify_list(device, listed);
  if (with_next) notify_next(lane, device, without_overdue(listed, context_));
}

std::optional<DeviceReplies::Reply> LaneJobs::notice_for_followers(LaneState& lane,
                                                                   BytesView device) {
  if (!may_be_online(device)) return std::nullopt;
  const Rows listed = pending(lane, device);
  if (!repeats_next(lane, device, listed)) return std::nullopt;
  return next_notice(lane, device, without_overdue(listed, context_), false);
}

void LaneJobs::notify_list(BytesView device, Rows rows) {
  rows.resize(std::min(rows.size(), jobs_notified_max));
  JsonObjectWriter jobs, notice;
  for (const bool in_progress : {true, false}) {
    const Bytes list = job_summaries_json(rows, in_progress);
    if (list != "[]") jobs.raw(in_progress ? "IN_PROGRESS" : "QUEUED", list);
  }
  notice.raw("jobs", jobs.finish());
  replies_.add(
      device, {job_topic(device, "notify"), AwsMessage{{}}.finish_response(notice, context_.wall)});
}

void LaneJobs::notify_next(LaneState& lane, BytesView device, const Rows& rows) {
  const Bytes topic = job_topic(device, "notify-next");
  if (!replies_.is_wanted(topic)) return;
  if (auto notice = next_notice(lane, device, rows, is_listening(lane, device, topic)))
    replies_.add(device, std::move(*notice));
}

// Only a notice to the device's own client counts as a fetch. This lane cannot tell its programs
// from other subscribers, so a job that is announced to them stays queued, and a guard that fails
// only withholds the notice.
std::optional<DeviceReplies::Reply> LaneJobs::next_notice(LaneState& lane, BytesView device,
                                                          const Rows& rows, bool is_fetch) {
  const Bytes topic = job_topic(device, "notify-next");
  if (!is_fetch && !rows.empty() && LaneGuards::find(lane, *rows.front())) {
    const bool may_reach_program = !context_.settings.fleet.client_id_suffixes.empty() &&
                                   clients_.find(device) != nullptr &&
                                   publisher_.has_subscriber(topic);
    const bool has_started = is_job_in_progress(state_of(*rows.front()));
    if (!may_reach_program || (!has_started && !send_of(commands_.pass_gate(
                                                   lane, *rows.front(), CommandPurpose::repeat))))
      return std::nullopt;
  }
  const CommandRow* const next = next_job(lane, rows, is_fetch);
  // If the end of an earlier job is not committed yet, that commit announces the next job.
  for (const CommandRow* stored : lane.ledger().open_of(device)) {
    const bool is_earlier = next == nullptr || job_order(*stored, state_of(*stored)) <
                                                   job_order(*next, state_of(*next));
    const CommandRow& latest = *commands_.latest(lane, device, stored->id);
    if (is_earlier && has_ended(state_of(latest)) && is_job(latest)) return std::nullopt;
  }
  JsonObjectWriter notice;
  if (next != nullptr)
    notice.raw("execution", job_execution_json(*next, document_of(allow_document(lane, *next),
                                                                  replies_.has_rule(topic))));
  return DeviceReplies::Reply::instruction(topic,
                                           AwsMessage{{}}.finish_response(notice, context_.wall));
}

}  // namespace naru::broker
