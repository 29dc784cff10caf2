// broker/session/front/connection_timers.hpp
//
// ConnectionTimers keeps one deadline for each connection: the connect timeout until CONNACK, then
// the earliest of keep-alive, token expiry, end of a disk-full hold and permission review.
//
// No IO. Used on one shard's thread and owned by Front, which acts on the deadlines.
#pragma once

#include <optional>

#include "broker/session/front/front_context.hpp"
#include "storage/base/deadlines.hpp"

namespace naru::broker {

// Returns when a silent client has exceeded its keep-alive (MQTT-3.1.2-22), or never.
Instant keep_alive_deadline(const Connection& c);

class ConnectionTimers {
 public:
  explicit ConnectionTimers(FrontContext& context) : context_(context) {}

  void start_connect_timeout(const Connection& c);
  // Sets the deadline of a live connection. Packets do not move it; it is set again when it passes.
  void schedule(const Connection& c);
  void cancel(ConnectionId id) { deadlines_.cancel(id); }

  Instant next() const { return deadlines_.next(); }
  // Removes and returns one connection whose deadline has passed.
  std::optional<ConnectionId> take_due() { return deadlines_.take_one_due(context_.now); }

 private:
  FrontContext& context_;
  Deadlines<ConnectionId> deadlines_;
};

}  // namespace naru::broker
