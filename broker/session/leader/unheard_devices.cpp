#include "broker/session/leader/unheard_devices.hpp"

#include "broker/session/context/planted_fault.hpp"
#include "broker/session/leader/lane_parts.hpp"

namespace naru::broker {

// The hop changes no record, so it is neither kept during a handover nor passed on.
void UnheardDevices::on(const hop::ReplyPath& path) {
  using enum hop::ReplyPath::Event;
  const auto& lane = context_.lanes[cluster::lane_of(path.client_id)];
  if (!lane) return;
  if (path.event == held) return parts_.clients.note_held(path.client_id, path.connection);
  if (DeviceSlot* const slot = lane->devices().find_slot(path.client_id))
    slot->replies_with_qos0 = path.event == qos0_reply;
}

bool UnheardDevices::contains(BytesView device) const {
  if (context_.settings.planted == PlantedFault::command_unheard_device) return false;
  return deferred_.of(device).contains(device) || is_reply_blocked(device);
}

bool UnheardDevices::is_reply_blocked(BytesView device) const {
  // A client that reconnects gets its queue before the reports that it resends are refused.
  constexpr WallMillis resend_time = 3'000;
  const Presence* const presence = parts_.clients.find(device);
  if (presence == nullptr || storage::protocol_level(presence->protocol) == 5) return false;
  const bool is_new = presence->connected_at < context_.wall + resend_time &&
                      context_.wall < presence->connected_at + resend_time;
  if (!presence->is_held && (context_.room.streams || !is_new)) return false;
  const DeviceSlot* const slot = context_.led(cluster::lane_of(device)).devices().find_slot(device);
  return slot == nullptr || !slot->replies_with_qos0;
}

std::vector<Bytes> UnheardDevices::take_heard() {
  constexpr StoreMillis check_every = 250;  // A campaign can defer a whole fleet.
  std::vector<Bytes> heard;
  if (context_.store_now < next_check_) return heard;
  next_check_ = context_.store_now + check_every;
  deferred_.each([&](const auto& devices) {
    for (const Bytes& device : devices) {
      if (context_.decides(cluster::lane_of(device)) && !is_reply_blocked(device))
        heard.push_back(device);
    }
  });
  for (const Bytes& device : heard) deferred_.of(device).erase(device);
  return heard;
}

}  // namespace naru::broker
