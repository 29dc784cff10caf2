// broker/session/publish/drop_notice.hpp
//
// A drop notice stands in a bridge's queue for a message that this node has acknowledged and then
// dropped. The guards of a remote Naru then distrust the values that it would have replaced.
//
// Pure. Any thread.
#pragma once

#include <span>

#include "broker/mqtt/gateway_protocol.hpp"
#include "broker/session/context/shard_settings.hpp"
#include "storage/tables/message.hpp"

namespace naru::broker {

inline constexpr std::uint8_t drop_notice_qos = 1;

// Returns the client ids of the sessions that get notices.
inline std::span<const Bytes> drop_notice_clients(const ShardSettings& settings) {
  if (!settings.can_be_gateway()) return {};
  return settings.bridge_clients;
}

inline storage::MessageRef make_drop_notice(const storage::MessageView& dropped) {
  Bytes mark;
  mqtt::append_user_property(mark, mqtt::dropped_property, "1");
  return storage::Message::make({.origin = dropped.origin,
                                 .stamp = dropped.stamp,
                                 .qos = drop_notice_qos,
                                 .sender = dropped.sender,
                                 .topic = dropped.topic,
                                 .properties = mark,
                                 .payload = {}});
}

}  // namespace naru::broker
