// broker/session/command/command_event.hpp
//
// The record that the stream `commands` gets for a change of a command's state.
//
// A pure function. Any thread.
#pragma once

#include "broker/session/command/command_reason.hpp"
#include "broker/session/command/command_sender.hpp"
#include "storage/tables/records.hpp"

namespace naru::broker {

// Returns the JSON event for the row's last step. The first one and `undelivered` have the payload
// and the sender's name. `delay` is set if that step reports that the command is not arriving.
Bytes command_event(const storage::CommandRow& row, const CommandSender& sender,
                    CommandReason delay = CommandReason::none);
// Returns the same step for the MQTT client that has sent the command, with the id that it chose.
Bytes sender_event(const storage::CommandRow& row, const CommandSender& sender,
                   CommandReason delay = CommandReason::none);
// Returns the properties of a message on the client's Response Topic.
Bytes response_properties(const MqttSender& sender);

}  // namespace naru::broker
