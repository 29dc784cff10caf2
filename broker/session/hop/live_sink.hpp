// broker/session/hop/live_sink.hpp
//
// LiveSink is where a publish goes that is not stored: to connections of the same shard. Waiter
// says who is told when all the rest of it is done.
//
// Interface of a core. Lives on the shard; implemented by Inbound and by ShardCore.
#pragma once

#include <cstdint>
#include <vector>

#include "broker/session/hop/hop_values.hpp"

namespace naru::broker {

// Who is told when a publish is done.
struct Waiter {
  enum class Kind : std::uint8_t {
    nobody,
    connection,  // owner: ConnectionId, place: in its ring of acknowledgements
    completion,  // owner: ConnectionId, place: the packet id whose PUBCOMP waits
    outbox,      // owner: the outbox id, place: its lane
    spool,       // owner: the number in the spool, place: the node it was for
    request,     // owner: the number of a request of the API
  };
  Kind kind = Kind::nobody;
  std::uint64_t owner = 0;
  std::uint64_t place = 0;
};

// A connection takes a message that is not stored for it. `kept` is filled when somebody has to
// keep the message, and then shared by all.
class LiveSink {
 public:
  virtual ~LiveSink() = default;
  virtual void deliver(ConnectionId connection, const storage::MessageView& view,
                       storage::MessageRef& kept, std::uint8_t options,
                       const std::vector<std::uint32_t>& subscription_ids) = 0;
  virtual void on_published(const Waiter& waiter, bool failed) = 0;
};

}  // namespace naru::broker
