// broker/session/command/command_event.hpp
//
// The record that the stream `commands` gets for a change of a command's state.
//
// A pure function. Any thread.
#pragma once

#include "broker/session/command/command_sender.hpp"
#include "storage/tables/records.hpp"

namespace naru::broker {

// Returns the JSON event for the row's last step. Only the first one has the command's payload
// and the sender's name.
Bytes command_event(const storage::CommandRow& row, const CommandSender& sender);

}  // namespace naru::broker
