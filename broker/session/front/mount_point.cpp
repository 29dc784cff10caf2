// broker/session/front/mount_point.cpp
#include "broker/session/front/mount_point.hpp"

#include "broker/mqtt/encoder.hpp"
#include "broker/mqtt/topics.hpp"

namespace naru::broker {

bool mount_topic(BytesView mount_point, BytesView& topic, Bytes& storage) {
  if (mount_point.size() + topic.size() > mqtt::string_size_limit) return false;
  topic = storage.assign(mount_point).append(topic);
  return true;
}

Bytes mount_filter(BytesView mount_point, BytesView filter) {
  const auto shared = mqtt::parse_shared(filter);
  Bytes mounted{filter};
  mounted.insert(shared ? filter.size() - shared->filter.size() : 0, mount_point);
  const bool is_valid = mounted.size() <= mqtt::string_size_limit && mqtt::valid_filter(mounted);
  return is_valid ? mounted : Bytes{};
}

void mount_filters(BytesView mount_point, mqtt::Subscribe& packet, Bytes& storage) {
  for (mqtt::SubscribeEntry entry : packet.entries) {
    const Bytes filter = mount_filter(mount_point, entry.filter);
    entry.filter = filter;
    mqtt::append_entry(storage, entry);
  }
  packet.entries = mqtt::SubscribeEntries{storage};
}

}  // namespace naru::broker
