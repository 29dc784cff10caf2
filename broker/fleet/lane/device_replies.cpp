// broker/fleet/lane/device_replies.cpp
#include "broker/fleet/lane/device_replies.hpp"

#include <algorithm>
#include <utility>

#include "broker/session/publish/publisher.hpp"

namespace naru::broker {

void DeviceReplies::add(BytesView device, Reply reply) {
  auto& pending = after_writes_.of(device);
  const auto writes = pending.find(device);
  (writes == pending.end() ? ready_ : writes->second.back()).push_back(std::move(reply));
}

void DeviceReplies::settle(BytesView device, bool has_failed) {
  auto& pending = after_writes_.of(device);
  const auto writes = pending.find(device);
  if (writes == pending.end()) return;
  if (!has_failed) std::ranges::move(writes->second.front(), std::back_inserter(ready_));
  writes->second.erase(writes->second.begin());
  if (writes->second.empty()) pending.erase(writes);
}

bool DeviceReplies::is_wanted(BytesView topic) { return publisher_.is_wanted(topic); }

void DeviceReplies::end_turn(LiveSink& live) {
  constexpr StoreMillis guarded_lifetime = 5'000;
  if (ready_.empty()) return;
  for (const Reply& each : std::exchange(ready_, {})) {
    if (each.connection == 0 && !publisher_.is_wanted(each.topic)) continue;
    storage::MessageView view;
    view.origin = publisher_.next_origin();
    view.stamp.received_at = context_.wall;
    view.qos = each.connection == 0 && !each.is_guarded ? 1 : 0;
    if (each.is_guarded) view.expires_at = context_.store_now + guarded_lifetime;
    view.topic = each.topic;
    view.payload = each.payload;
    if (each.connection == 0) {
      publisher_.publish(view, nullptr, {}, Publisher::Attempt::only, {}, live);
      continue;
    }
    const Delivery delivery{
        Route::Kind::connection, place_of(each.connection), each.connection, 0, {}};
    context_.to_front(
        each.connection,
        hop::PublishTo{Carried{storage::Message::make(view)}, {delivery}, Repeat::none, ReplyTo{}});
  }
}

}  // namespace naru::broker
