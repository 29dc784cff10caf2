// broker/mqtt/routing/place.hpp
//
// Place says where a hop goes: to which shard of which node. A node has its number in the cluster's
// directory (cluster/lanes/directory.hpp); one on its own has 0, and its places are its shards.
//
// Sans-IO; pure. Any thread.
#pragma once

#include <cstdint>

#include "storage/base/limits.hpp"

namespace naru::broker {

using Place = std::uint16_t;
using ConnectionId = std::uint64_t;  // Its place in the top 16 bits, then a counter.
using MemberNumber = std::uint16_t;

inline constexpr unsigned shard_bits = 6;
static_assert(limits::shards == 1u << shard_bits);
inline constexpr MemberNumber members_max = (1u << (16 - shard_bits)) - 2;
// Nobody leads there now; hops to it go nowhere.
inline constexpr Place nowhere = 0xffff;

constexpr Place place_of(MemberNumber member, std::uint16_t shard) {
  return static_cast<Place>(member << shard_bits | shard);
}
constexpr MemberNumber member_of(Place place) { return place >> shard_bits; }
constexpr std::uint16_t shard_in(Place place) { return place & (limits::shards - 1); }

}  // namespace naru::broker
