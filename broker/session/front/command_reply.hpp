// broker/session/front/command_reply.hpp
//
// Recognizes a device's reply to a command: {"state": "succeeded", "result": ...} on the command's
// reply topic.
//
// A pure function; any thread.
#pragma once

#include <optional>

#include "broker/session/front/connection.hpp"

namespace naru::broker {

// Returns nothing for any other topic or payload: the publish is then an ordinary message.
std::optional<hop::CommandReply> parse_command_reply(const Connection& c, BytesView command_prefix,
                                                     BytesView topic, BytesView payload);

}  // namespace naru::broker
