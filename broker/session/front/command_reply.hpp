// broker/session/front/command_reply.hpp
//
// Recognizes a device's reply to a command: {"state": "succeeded", "result": ...} on the command's
// reply topic.
//
// No IO. Used on the connection's shard.
#pragma once

#include <optional>

#include "broker/session/context/topic_class.hpp"
#include "broker/session/front/front_context.hpp"

namespace naru::broker {

// Returns nothing for any other topic or payload: the publish is then an ordinary message. A
// reply that cannot be read is counted and logged.
std::optional<hop::CommandReply> parse_command_reply(FrontContext& context, const Connection& c,
                                                     const TopicClass& meaning, BytesView topic,
                                                     BytesView payload);

}  // namespace naru::broker
