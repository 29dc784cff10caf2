// broker/session/leader/bridge_queue.hpp
//
// Adds drop notices (publish/drop_notice.hpp) to the queue of a bridge, beyond its limits. One
// notice stands for all messages of its topic that were dropped before its place.
//
// No IO. Used on the shard of the session's lane. Bounded by 1,000 topics for each queue.
#pragma once

#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

bool takes_drop_notices(const ShardSettings& settings, const Session& session);

// Submits a notice, unless one is known that follows `number`, the place of the dropped message.
// Returns true if the notice is not committed yet. REQUIRES: takes_drop_notices().
bool queue_drop_notice(LaneContext& context, LaneState& lane, Session& session,
                       const storage::MessageView& dropped, std::uint64_t number);

struct QueueSize {
  std::uint64_t messages = 0, bytes = 0;
};
// Returns what is stored besides the notices.
QueueSize size_without_notices(SessionQueue& queue);

}  // namespace naru::broker
