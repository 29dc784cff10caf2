// broker/fleet/aws_iot/job_documents.hpp
//
// Shows a command of the ledger as the execution of an AWS IoT job, and reads a device's update.
//
// No IO. Any thread.
#pragma once

#include <span>

#include "broker/fleet/aws_iot/aws_message.hpp"
#include "broker/session/command/command_gate.hpp"
#include "broker/session/topics/aws_commands.hpp"

namespace naru::broker {

// An error of the jobs or the commands protocol.
struct ExecutionError {
  BytesView code;
  Bytes message;
};

bool is_job_in_progress(CommandState state);
// Counts the device's updates and the end of the job, from 1.
std::uint64_t job_version(const CommandRow& row);
Bytes job_document(const verdict::Send& send);
// `document` is empty, or comes from job_document().
Bytes job_execution_json(const CommandRow& row, BytesView document);
Bytes job_state_json(const CommandRow& row);
// The job execution event of a job that has ended.
Bytes job_event_topic(const CommandRow& row);
Bytes job_event_json(const CommandRow& row);
// Returns an array of the summaries of those jobs that are in progress, or of those that are not.
Bytes job_summaries_json(std::span<const CommandRow* const> rows, bool in_progress);

// Reads `status`. A job cannot report TIMED_OUT; for a command it means failed.
std::optional<ExecutionError> read_execution_status(const AwsMessage& request, bool is_job,
                                                    CommandState& state);
// Checks the members that every request for a job can have.
std::optional<ExecutionError> check_job_request(const AwsMessage& request);

}  // namespace naru::broker
