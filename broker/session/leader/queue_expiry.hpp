// broker/session/leader/queue_expiry.hpp
//
// QueueExpiry removes expired messages from the queues that nobody reads: those of offline sessions
// and of shared subscriptions. It works only while default_message_expiry is set. Otherwise a
// message is dropped when its turn to be sent comes.
//
// It removes only from the front of a queue. The journal is freed only up to that point, and every
// cursor would have to list each entry that is removed further back.
//
// No IO. Used on one shard. Owned by LaneParts. It keeps nothing about a session, so a restart or a
// change of leader needs no recovery.
#pragma once

#include <cstddef>
#include <cstdint>

#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

class LaneQueues;

class QueueExpiry {
 public:
  QueueExpiry(LaneContext& context, LaneQueues& queues) : context_(context), queues_(queues) {}

  // Touches the sessions that have work for drop_expired(), in the lanes whose turn has come. Every
  // lane has a turn in five seconds.
  void sweep();
  // Drops a bounded number of messages. The caller commits the session's cursor.
  void drop_expired(LaneState& lane, Session& session);

 private:
  // Queues a drop notice for the entry. Returns false while its message is being read.
  bool notify_bridge(LaneState& lane, Session& session, std::uint64_t number);

  LaneContext& context_;
  LaneQueues& queues_;
  std::uint64_t next_turn_ = 0;  // Counts the turns of lanes since store time began.
  std::size_t drops_left_ = 0;   // Until the next sweep.
};

}  // namespace naru::broker
