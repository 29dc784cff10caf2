// broker/session/front/mount_point.hpp
//
// A listener's mount_point is put in front of every topic and filter that its clients send, and is
// removed from the topics that they receive. Everything in between, ACLs too, sees whole topics.
//
// Pure functions; any thread.
#pragma once

#include "broker/mqtt/packets.hpp"
#include "broker/session/context/shard_output.hpp"

namespace naru::broker {

inline constexpr BytesView mounted_topic_too_long = "the topic is too long with the mount_point";

// Makes `topic` a view of `storage`, which gets the whole topic. Returns false if MQTT cannot
// express one that long.
bool mount_topic(BytesView mount_point, BytesView& topic, Bytes& storage);

// Returns an empty string if the result is no valid filter, as for "#" under "flat1". The mount
// point follows the $share/GROUP/ of a shared subscription.
Bytes mount_filter(BytesView mount_point, BytesView filter);

// Applies mount_filter() to each entry. The packet then views `storage`.
void mount_filters(BytesView mount_point, mqtt::Subscribe& packet, Bytes& storage);

inline bool is_visible(const Peer& peer, BytesView topic) {
  return peer.mount_point == nullptr ||
         (topic.size() > peer.mount_point->size() && topic.starts_with(*peer.mount_point));
}

// Returns the topic as the client knows it. REQUIRES: is_visible().
inline BytesView client_topic(const Peer& peer, BytesView topic) {
  return peer.mount_point == nullptr ? topic : topic.substr(peer.mount_point->size());
}

}  // namespace naru::broker
