// broker/services/commands/queued_reason.hpp
//
// Explains why a command waits, for the field `queued_reason`. CommandDelays has its code.
#pragma once

#include "broker/calls/control.hpp"
#include "storage/tables/command_records.hpp"

namespace naru::broker {

struct QueuedReason {
  Bytes text;  // Empty if nothing more is known than the sentence of the command's code.
  // Set if the device is connected, and its connection may know more than its lane.
  Bytes topic_to_explain{};
};

// Runs on the shard that leads the command's lane.
QueuedReason find_queued_reason(ShardCore& core, const storage::CommandRow& command);

// Returns a sentence if the command can be an AWS IoT job, and AWS would not accept its id. Such an
// id is not refused, because it suits all other devices.
Bytes warn_of_job_id(const ShardCore& core, BytesView name, BytesView id);

}  // namespace naru::broker
