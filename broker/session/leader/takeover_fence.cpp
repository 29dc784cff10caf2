// broker/session/leader/takeover_fence.cpp
#include "broker/session/leader/takeover_fence.hpp"

#include <tuple>

namespace naru::broker {
namespace {

// A QoS 2 message has had its PUBREC. An outbox, a spool and a redrive have stored theirs before.
bool awaits_first_acknowledgement(const storage::MessageView& message, Repeat repeat,
                                  const PublisherId& publisher) {
  return message.qos == 1 && repeat != Repeat::owed && publisher.owner != 0 &&
         publisher.owner != PublisherId::spool_owner;
}

}  // namespace

TakeoverFence::Newest& TakeoverFence::newest_of(BytesView client_id) {
  if (const auto found = recent_.find(client_id); found != recent_.end()) return found->second;
  const auto found = older_.find(client_id);
  const Newest known = found != older_.end() ? found->second : Newest{};
  if (recent_.size() == clients_min) {
    older_.swap(recent_);
    recent_.clear();
  }
  return recent_.emplace(client_id, known).first->second;
}

const TakeoverFence::Newest& TakeoverFence::note(BytesView client_id, Newest seen) {
  Newest& newest = newest_of(client_id);
  if (std::tie(seen.epoch, seen.received_at) > std::tie(newest.epoch, newest.received_at))
    newest = seen;
  return newest;
}

bool TakeoverFence::admits(const storage::MessageView& message, Repeat repeat,
                           const ReplyTo& reply) {
  const auto [epoch, publish, received_at] = message.stamp;
  if (epoch == 0 || publish == 0) return true;  // No client's PUBLISH.
  const Newest& newest = note(message.sender, {epoch, received_at});
  // A lane that was restarted can give lower epochs, so the times must agree.
  return epoch == newest.epoch || received_at >= newest.received_at ||
         !awaits_first_acknowledgement(message, repeat, reply.publisher);
}

}  // namespace naru::broker
