// broker/session/front/publish_head.hpp
//
// What stands before the payload of a PUBLISH to a client, and whether the packet is small enough
// for it.
//
// Sans-IO; pure. On the shard of the connection. Keeps nothing.
#pragma once

#include "broker/mqtt/encoder.hpp"
#include "broker/session/front/connection.hpp"

namespace naru::broker {

using SubscriptionIds = std::vector<std::uint32_t>;

// options: of a Delivery. It views `ids`.
mqtt::PublishHead head_of(const storage::MessageView& view, StoreMillis now, mqtt::PacketId id,
                          std::uint8_t options, bool dup, const SubscriptionIds& ids);
bool fits(const Connection& c, const storage::MessageView& view, StoreMillis now,
          std::uint8_t options, const SubscriptionIds& ids);

}  // namespace naru::broker
