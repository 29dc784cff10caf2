// broker/session/leader/command_copies.hpp
//
// CommandCopies sends commands outside a session's queue: to the gateway of their device, and to a
// client that asks for them. Each copy passes the gate anew.
//
// No IO. Used on one shard. Owned by LaneParts. It has no state.
#pragma once

#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

struct LaneParts;

class CommandCopies {
 public:
  CommandCopies(LaneContext& context, LaneParts& parts) : context_(context), parts_(parts) {}

  void on(const hop::CommandRequest& request);
  // Returns false if the command must not reach its device now.
  bool send(LaneState& lane, const CommandRow& row, ConnectionId connection, BytesView tag);

 private:
  bool may_ask(LaneState& lane, const hop::CommandRequest& request) const;
  bool is_wanted(const hop::CommandRequest& request, const CommandRow& latest) const;
  // Sends the empty answer to a request for one command. `latest` is null if it is unknown.
  void decline(const hop::CommandRequest& request, const CommandRow* latest);

  LaneContext& context_;
  LaneParts& parts_;
};

}  // namespace naru::broker
