// broker/session/leader/queue_expiry.cpp
#include "broker/session/leader/queue_expiry.hpp"

#include <algorithm>

#include "broker/session/hop/subscription_options.hpp"
#include "broker/session/leader/bridge_queue.hpp"
#include "broker/session/leader/lane_queues.hpp"

namespace naru::broker {
namespace {

// Returns true if the first message of a queue that no client reads has expired. Drop notices in
// front of it do not count.
bool starts_with_expired(const SessionQueue& queue, StoreMillis now) {
  if (queue.attached() || queue.size() == 0) return false;
  std::uint64_t number = queue.acked_through() + 1;
  while (number < queue.last() && queue.at(number).is_drop_notice) ++number;
  return queue.at(number).has_expired(now);
}

}  // namespace

void QueueExpiry::sweep() {
  constexpr StoreMillis round_ms = 5'000;
  constexpr std::size_t drops_per_sweep = 16'384;
  if (context_.settings.default_expiries.empty()) return;
  drops_left_ = drops_per_sweep;
  const std::uint64_t end = context_.store_now * cluster::lane_count / round_ms;
  next_turn_ = std::max(next_turn_, end - std::min<std::uint64_t>(end, cluster::lane_count));
  for (; next_turn_ < end; ++next_turn_) {
    const auto id = static_cast<LaneId>(next_turn_ % cluster::lane_count);
    if (!context_.lanes[id] || !context_.decides(id)) continue;
    LaneState& lane = context_.led(id);
    for (const auto& [client_id, client] : lane.clients()) {
      if (client.session && starts_with_expired(client.session->queue, context_.store_now))
        queues_.touch(lane, *client.session);
    }
  }
}

void QueueExpiry::drop_expired(LaneState& lane, Session& session) {
  if (!context_.decides(lane.lane())) return;
  SessionQueue& queue = session.queue;
  for (; drops_left_ != 0 && starts_with_expired(queue, context_.store_now); --drops_left_) {
    const std::uint64_t number = queue.acked_through() + 1;
    // The client may hold the packet id of a QoS 2 message. An unacknowledged QoS 1 message goes,
    // or every client that vanished while it was being sent to would keep its whole queue.
    const bool is_begun = (queue.at(number).options & qos_bits) == 2 && queue.sent_before(number);
    const bool belongs_to_other = session.commands.contains(number) ||
                                  session.lent.contains(number) ||
                                  (session.group && session.group->is_held(number));
    if (is_begun || belongs_to_other || queue.find_oldest_waiting() != number) return;
    if (takes_drop_notices(context_.settings, session) && !notify_bridge(lane, session, number))
      return;
    if (!queue.at(number).is_drop_notice) {
      ++context_.counters.dropped_expired;
      queues_.note_drop(session, DropCause::expired, {});
    }
    queue.drop(number);
    if (session.group) session.group->forget(number);
  }
}

// A notice never expires. It moves to the end of the queue in the same way.
bool QueueExpiry::notify_bridge(LaneState& lane, Session& session, std::uint64_t number) {
  SessionQueue& queue = session.queue;
  if (!queue.at(number).message) queues_.fetch(lane, session, number);
  const storage::MessageRef message = queue.at(number).message;
  if (!message) return false;  // LaneQueues::on_fetched() touches the session again.
  queue_drop_notice(context_, lane, session, message->view(), number);
  return true;
}

}  // namespace naru::broker
