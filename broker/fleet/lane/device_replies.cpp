// broker/fleet/lane/device_replies.cpp
#include "broker/fleet/lane/device_replies.hpp"

#include <algorithm>
#include <utility>

#include "broker/mqtt/age_claim.hpp"
#include "broker/session/leader/device_event.hpp"
#include "broker/session/leader/device_rows.hpp"
#include "broker/session/leader/lane_outboxes.hpp"
#include "broker/session/publish/publisher.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {

void DeviceReplies::add(BytesView device, Reply reply) {
  const LaneId lane = cluster::lane_of(device);
  TextMap<Held>& devices = held_[lane];
  const auto held = devices.find(device);
  const std::size_t writes =
      rows_.pending_documents(lane, device) + (held == devices.end() ? 0 : held->second.commands);
  if (writes == 0) return ready_.push_back({Bytes{device}, std::move(reply)});
  devices[Bytes{device}].replies.emplace_back(writes, std::move(reply));
}

void DeviceReplies::add_change(BytesView device, Reply reply, UnitDraft& unit) {
  if (!publisher_.has_rule(reply.topic)) return add(device, std::move(reply));
  mqtt::mark_not_live(reply.properties);  // It repeats values of any age.
  outboxes_.owe(context_.led(cluster::lane_of(device)),
                {storage::OutboxKind::will, Bytes{device}, 0, 0, true, 0},
                make_device_event(publisher_, device, reply.topic, reply.payload,
                                  {0, 0, context_.wall}, reply.properties),
                unit);
}

bool DeviceReplies::has_rule(BytesView topic) { return publisher_.has_rule(topic); }

void DeviceReplies::settle(LaneId lane, BytesView device, bool has_failed) {
  TextMap<Held>& devices = held_[lane];
  const auto held = devices.empty() ? devices.end() : devices.find(device);
  if (held == devices.end()) return;
  auto& [commands, replies] = held->second;
  const std::size_t pending = rows_.pending_documents(lane, device) + commands;
  for (auto& [writes, reply] : replies) {
    if (--writes == 0 && !has_failed) ready_.emplace_back(device, std::move(reply));
    // A reply that awaited more writes than are pending would never be sent.
    NARU_INVARIANT(writes <= pending);
  }
  std::erase_if(replies, [](const auto& each) { return each.first == 0; });
  if (commands == 0 && replies.empty()) devices.erase(held);
}

void DeviceReplies::settle_command(LaneId lane, BytesView device, bool has_failed) {
  const auto held = held_[lane].find(device);
  if (held == held_[lane].end() || held->second.commands == 0) return;
  --held->second.commands;
  settle(lane, device, has_failed);
}

bool DeviceReplies::is_wanted(BytesView topic) { return publisher_.is_wanted(topic); }

void DeviceReplies::end_turn(LiveSink& live) {
  constexpr StoreMillis instruction_lifetime = 5'000;
  if (ready_.empty()) return;
  for (const auto& [device, each] : std::exchange(ready_, {})) {
    const bool is_published = each.connection == 0 && each.followers.empty();
    if (is_published && !publisher_.is_wanted(each.topic)) continue;
    context_.units.sync_deferred();  // A crash must not take back the version in the message.
    storage::MessageView view;
    view.origin = publisher_.next_origin();
    view.stamp.received_at = context_.wall;
    view.qos = each.connection == 0 && !each.is_instruction ? 1 : 0;
    if (each.is_instruction) view.expires_at = context_.store_now + instruction_lifetime;
    view.sender = device;
    view.properties = each.properties;
    view.topic = each.topic;
    view.payload = each.payload;
    if (is_published) {
      publisher_.publish(view, nullptr, {}, Publisher::Attempt::only, {}, live);
      continue;
    }
    const Carried message{storage::Message::make(view)};
    for (const Delivery& follower : each.followers) {
      if (context_.settings.leader_of(follower.place) == nowhere) continue;
      context_.to_leader_of(follower.place,
                            hop::PublishTo{message, {follower}, Repeat::none, ReplyTo{}});
    }
    if (each.connection == 0) continue;
    const Delivery delivery{
        Route::Kind::connection, place_of(each.connection), each.connection, 0, {}};
    context_.to_front(each.connection,
                      hop::PublishTo{message, {delivery}, Repeat::none, ReplyTo{}});
  }
}

}  // namespace naru::broker
