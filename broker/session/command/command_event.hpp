// broker/session/command/command_event.hpp
//
// The record that the stream `commands` gets for a change of a command's state.
//
// A pure function. Any thread.
#pragma once

#include "storage/tables/records.hpp"

namespace naru::broker {

// Returns the JSON event for the row's last step. Only the first one has the command's payload.
// `sender` is empty except in the first event.
Bytes command_event(const storage::CommandRow& row, BytesView sender);

}  // namespace naru::broker
