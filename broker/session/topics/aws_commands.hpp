// broker/session/topics/aws_commands.hpp
//
// Turns a command of the ledger into the request of an AWS IoT command.
//
// No IO. Any thread.
#pragma once

#include <array>

#include "storage/tables/message.hpp"

namespace naru::broker {

// A command reaches a device as a job or as an AWS command, whichever the device asks for. One of
// these at the start of its name rules out the other way.
inline constexpr BytesView job_only_prefix = "job:", command_only_prefix = "command:";

// Returns the JSON that the device gets: the payload if it is an object, or else an object with
// the members operation and payload.
Bytes execution_document(BytesView name, BytesView payload);

// Returns the topics on which a device can ask for this command, in the order of preference.
std::array<Bytes, 4> aws_command_topics(BytesView device, BytesView id);

// `native` is the command in Naru's own format.
storage::MessageRef as_aws_command(const storage::MessageView& native, BytesView topic);

}  // namespace naru::broker
