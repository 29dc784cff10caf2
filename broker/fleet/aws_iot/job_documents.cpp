// broker/fleet/aws_iot/job_documents.cpp
#include "broker/fleet/aws_iot/job_documents.hpp"

#include <algorithm>
#include <array>

#include "broker/session/command/command_ending.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t status_details_bytes_max = std::size_t{32} << 10;

BytesView job_status(CommandState state) {
  constexpr auto names = std::to_array<BytesView>(  // By CommandState.
      {"QUEUED", "QUEUED", "QUEUED", "IN_PROGRESS", "IN_PROGRESS", "SUCCEEDED", "FAILED",
       "REJECTED", "TIMED_OUT", "CANCELED", "REMOVED"});
  return names.at(static_cast<std::size_t>(state));
}

BytesView job_operation(CommandState state) {
  switch (state) {
    case CommandState::expired: return "timed_out";
    case CommandState::cancelled: return "canceled";
    case CommandState::superseded: return "removed";
    default: return name(state);
  }
}

bool is_map_of_strings(const JsonSpan& value) {
  if (value.kind != JsonSpan::Kind::object) return false;
  JsonWalk::Entry member;
  for (JsonWalk walk{value.raw}; walk.next(member);) {
    if (member.value.kind != JsonSpan::Kind::text) return false;
  }
  return true;
}

void add_job_state(JsonObjectWriter& out, const CommandRow& row) {
  out.text("status", job_status(state_of(row)));
  const BytesView result = result_for_clients(row);
  if (is_map_of_strings(whole_json(result))) out.raw("statusDetails", result);
}

void add_job_summary(JsonObjectWriter& out, const CommandRow& row) {
  out.text("jobId", row.id);
  out.number("queuedAt", aws_seconds(row.created_at));
  const auto started = std::ranges::find_if(
      row.steps, [](const auto& step) { return is_job_in_progress(step.state); });
  if (started != row.steps.end()) out.number("startedAt", aws_seconds(started->at));
  out.number("lastUpdatedAt", aws_seconds(row.steps.back().at));
  out.number("executionNumber", 1);
  out.number("versionNumber", job_version(row));
}

}  // namespace

bool is_job_in_progress(CommandState state) {
  return state == CommandState::accepted || state == CommandState::running;
}

std::uint64_t job_version(const CommandRow& row) {
  // A withdrawal counts once. Its step repeats for each late update, which the job rejects.
  const auto is_counted = [](const auto& step) {
    return step.state >= CommandState::accepted && step.state < CommandState::cancelled;
  };
  return (was_withdrawn(row) ? 2 : 1) +
         static_cast<std::uint64_t>(std::ranges::count_if(row.steps, is_counted));
}

Bytes job_document(const verdict::Send& send) {
  return execution_document(send.command().name, send.command().payload);
}

Bytes job_execution_json(const CommandRow& row, BytesView document) {
  JsonObjectWriter out;
  add_job_summary(out, row);
  add_job_state(out, row);
  out.text("thingName", row.device);
  if (!document.empty()) out.raw("jobDocument", document);
  return out.finish();
}

Bytes job_state_json(const CommandRow& row) {
  JsonObjectWriter out;
  add_job_state(out, row);
  out.number("versionNumber", job_version(row));
  return out.finish();
}

Bytes job_event_topic(const CommandRow& row) {
  return ("$aws/events/jobExecution/" + row.id + "/").append(job_operation(state_of(row)));
}

// Backends take the thing's name from the end of the ARN. Naru has no region or account.
Bytes job_event_json(const CommandRow& row) {
  JsonObjectWriter out;
  out.text("eventType", "JOB_EXECUTION");
  out.text("eventId", row.device + "/" + row.id + "/" + std::to_string(row.created_at) + "/" +
                          std::to_string(row.steps.size()));
  out.number("timestamp", aws_seconds(row.steps.back().at));
  out.text("operation", job_operation(state_of(row)));
  out.text("jobId", row.id);
  out.text("thingArn", "arn:aws:iot:naru:000000000000:thing/" + row.device);
  add_job_state(out, row);
  return out.finish();
}

Bytes job_summaries_json(std::span<const CommandRow* const> rows, bool in_progress) {
  Bytes list = "[";
  for (const CommandRow* row : rows) {
    if (is_job_in_progress(state_of(*row)) != in_progress) continue;
    JsonObjectWriter summary;
    add_job_summary(summary, *row);
    list.append(list.size() == 1 ? "" : ",").append(summary.finish());
  }
  return list += ']';
}

std::optional<ExecutionError> read_execution_status(const AwsMessage& request, bool is_job,
                                                    CommandState& state) {
  const Bytes status = request.text("status");
  using enum CommandState;
  for (const CommandState each : {running, succeeded, failed, rejected}) {
    state = each;
    if (status == job_status(each)) return std::nullopt;
  }
  state = failed;
  if (!is_job && status == job_status(expired)) return std::nullopt;
  for (const CommandState each : {queued, expired, cancelled, superseded}) {
    if (status != job_status(each)) continue;
    return ExecutionError{"InvalidStateTransition", "A device cannot set the status " + status};
  }
  return ExecutionError{"InvalidRequest",
                        "status must be IN_PROGRESS, SUCCEEDED, FAILED or REJECTED"};
}

std::optional<ExecutionError> check_job_request(const AwsMessage& request) {
  if (!request.is_object())
    return ExecutionError{"InvalidJson", "The request is not a JSON object"};
  if (!request.has_valid_token()) {
    return ExecutionError{"InvalidRequest", "clientToken must be a string of at most 64 bytes"};
  }
  const JsonSpan details = request.member("statusDetails");
  if (details.kind != JsonSpan::Kind::missing &&
      (!is_map_of_strings(details) || details.raw.size() > status_details_bytes_max)) {
    return ExecutionError{"InvalidRequest", "statusDetails must map names to strings, in 32 KiB"};
  }
  return std::nullopt;
}

}  // namespace naru::broker
