// broker/services/commands/sender_limit.hpp
//
// SenderLimit has the commands that a limited token or the grant of an MQTT user permits.
//
// Used on shard 0 of the node that the sender has reached.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/services/commands/command_request.hpp"

namespace naru::broker {

struct SenderLimit {
  Bytes sender;  // As in the audit stream.
  std::vector<Bytes> commands, groups;

  // Both return a refusal with status 403, or nothing if the limit permits the command.
  std::optional<HttpResponse> check_name(const Bytes& name) const;
  awaitable<std::optional<HttpResponse>> check_command(Control* control,
                                                       CommandRequest command) const;
};

}  // namespace naru::broker
