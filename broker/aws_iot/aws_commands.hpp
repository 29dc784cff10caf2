// broker/aws_iot/aws_commands.hpp
//
// Turns a command of the ledger into the request of an AWS IoT command.
//
// No IO. Any thread.
#pragma once

#include <array>

#include "storage/tables/message.hpp"

namespace naru::broker {

// Returns the topics on which a device can ask for this command, in the order of preference.
std::array<Bytes, 4> aws_command_topics(BytesView device, BytesView id);

// `native` is the command in Naru's own format.
storage::MessageRef as_aws_command(const storage::MessageView& native, BytesView topic);

}  // namespace naru::broker
