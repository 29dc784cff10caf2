// broker/bridge/remote_filters.hpp
//
// RemoteFilters are the subscriptions of a bridge at the remote broker. Where they overlap, an
// MQTT 5 broker may send one copy of a message for each (section 3.3.4). They then carry
// Subscription Identifiers, and only the copy for the first matching filter is relayed.
//
// An identifier includes a digest of the whole list. A copy that was queued under another
// configuration is therefore always relayed: its first filter may not have existed then.
//
// No IO. A value, owned by Relay. Bounded by the bridge's topic lines.
#pragma once

#include <vector>

#include "broker/bridge/topic_rule.hpp"
#include "broker/mqtt/packets.hpp"

namespace naru::broker {

class RemoteFilters {
 public:
  struct Entry {
    Bytes filter;
    mqtt::Qos qos = mqtt::Qos::at_most_once;
    std::uint32_t id = 0;  // 0: it needs none.
  };

  explicit RemoteFilters(const std::vector<TopicRule>& rules);

  // Each filter once, the highest QoS first. They must be subscribed in this order.
  const std::vector<Entry>& entries() const { return entries_; }
  // Returns true if another copy of this message is the one to relay.
  bool is_extra_copy(const mqtt::Publish& publish) const;
  // Call when the broker has refused a filter, whose copies will never come. Returns true if there
  // were identifiers; the filters must then be subscribed again, without them.
  bool drop_ids();

 private:
  std::vector<Entry> entries_;
};

}  // namespace naru::broker
