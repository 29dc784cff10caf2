#include "broker/session/front/publish_head.hpp"

#include "broker/session/context/message_expiry.hpp"
#include "broker/session/front/mount_point.hpp"

namespace naru::broker {

using storage::MessageView;

mqtt::PublishHead head_of(const MessageView& view, StoreMillis now, mqtt::PacketId id,
                          std::uint8_t options, bool dup, const std::vector<std::uint32_t>& ids) {
  mqtt::PublishHead head;
  head.dup = dup;
  head.qos = static_cast<mqtt::Qos>(options & 3);
  head.retain = (options & retain_flag) != 0;
  head.packet_id = id;
  head.subscription_ids = ids;
  head.expiry = seconds_left(view, now);
  return head;
}

bool fits(const Connection& c, const MessageView& view, StoreMillis now, std::uint8_t options,
          const SubscriptionIds& ids) {
  if (c.packet_size_max == 0) return true;
  const auto head = head_of(view, now, (options & 3) != 0 ? 1 : 0, options, false, ids);
  const BytesView topic =
      is_visible(c.peer, view.topic) ? client_topic(c.peer, view.topic) : view.topic;
  return mqtt::publish_size(c.version, head, topic, view.properties, view.payload) <=
         c.packet_size_max;
}

}  // namespace naru::broker
