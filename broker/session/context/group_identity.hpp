// broker/session/context/group_identity.hpp
//
// How fronts and lanes identify a shared subscription's group and the messages that it dispatches.
//
// Pure functions; any thread.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/session/context/filter_list.hpp"
#include "broker/session/hop/hops_of_groups.hpp"

namespace naru::broker {

// In Reference::options and Delivery::options: a group dispatched the message, and its origin is
// origin_of() its place in the group's queue.
inline constexpr std::uint8_t lent_flag = 8;
// In Delivery::options, with QoS 0: deliver only if the client is still a member of the group.
inline constexpr std::uint8_t member_flag = 64;

// Returns the client id of a group's session. No client can connect with it.
Bytes group_client_id(BytesView shared_filter);
bool is_group(BytesView client_id);
LaneId lane_of_group(BytesView shared_filter);
// Returns true if one of the filters is a shared subscription that matches the topic.
bool shares(const FilterList& filters, BytesView topic);

// A dispatched message carries this origin in place of its publisher's. From it, the member that
// holds the message can find the queue position to acknowledge, also after a restart.
storage::Origin origin_of(const GroupPlace& place);
GroupPlace place_of(const storage::Origin& origin);

// A QoS 0 message has no position in a queue. It carries this offer as its origin, so that a member
// that cannot take it can return it without the group keeping anything. A cluster needs format
// version 3 for this.
struct GroupOffer {
  LaneId lane = 0;
  SessionNumber group = 0;
  std::uint32_t first = 0, last = 0;  // Serials of the first and the latest member that got it.
  bool is_declined = false;           // Set on the way back to the group.
};
storage::MessageRef with_offer(storage::MessageView view, const GroupOffer& offer);
// Returns nothing for any other origin.
std::optional<GroupOffer> offer_of(const storage::Origin& origin);

}  // namespace naru::broker
