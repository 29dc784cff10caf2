#include "broker/session/context/group_identity.hpp"

#include <algorithm>

#include "broker/mqtt/topics.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

namespace {

constexpr char group_mark[] = {'\0', 'g'};  // An MQTT string cannot contain U+0000.
// Larger than any real shard number, so no publisher's origin has it. The low bits hold the lane.
constexpr std::uint16_t lent_shard = 0x4000;
constexpr std::uint16_t offered_shard = 0x6000;  // The same for a GroupOffer.

}  // namespace

Bytes group_client_id(BytesView shared_filter) {
  return Bytes{group_mark, sizeof group_mark}.append(shared_filter);
}

bool is_group(BytesView client_id) {
  return client_id.starts_with(BytesView{group_mark, sizeof group_mark});
}

LaneId lane_of_group(BytesView shared_filter) {
  return cluster::lane_of(group_client_id(shared_filter));
}

bool shares(const FilterList& filters, BytesView topic) {
  return std::ranges::any_of(filters, [&](const FilterView& row) {
    return mqtt::is_shared(row.filter) && mqtt::filter_matches(row.filter, topic);
  });
}

storage::Origin origin_of(const GroupPlace& place) {
  return {place.group, 0, static_cast<std::uint16_t>(lent_shard | place.lane), place.number};
}

GroupPlace place_of(const storage::Origin& origin) {
  const auto lane = static_cast<LaneId>(origin.shard & (cluster::lane_count - 1));
  return {lane, origin.node, origin.number};
}

storage::MessageRef with_offer(storage::MessageView view, const GroupOffer& offer) {
  view.origin = {offer.group, offer.is_declined ? 1u : 0u,
                 static_cast<std::uint16_t>(offered_shard | offer.lane),
                 std::uint64_t{offer.first} << 32 | offer.last};
  return storage::Message::make(view);
}

std::optional<GroupOffer> offer_of(const storage::Origin& origin) {
  const GroupPlace place = place_of(origin);
  if (origin.shard != (offered_shard | place.lane)) return std::nullopt;
  return GroupOffer{place.lane, place.group, static_cast<std::uint32_t>(origin.number >> 32),
                    static_cast<std::uint32_t>(origin.number), origin.incarnation != 0};
}

}  // namespace naru::broker
