// broker/mqtt/routing/origin_node.hpp
//
// The `node` of an origin is the low half of the node's id under a random high half, which changes
// at each start. A node that runs from a backup or from a copy of its disk repeats its start
// counts. Without the random half, other nodes would drop its new messages as duplicates.
//
// Pure functions; any thread.
#pragma once

#include <cstdint>

#include "storage/tables/message.hpp"

namespace naru::broker {

inline constexpr std::uint64_t origin_node_mask = 0xffff'ffff;
// On a node that can be a gateway, the `number` is the store time of the receipt times this, plus
// a count. Unlike the wall time, that dates a queued message although the clock is set meanwhile.
inline constexpr std::uint64_t origins_per_ms = 1'024;

inline std::uint64_t origin_node(std::uint64_t node, std::uint64_t random) {
  return (random & ~origin_node_mask) | (node & origin_node_mask);
}

// Returns true if that node accepted the message, in any of its runs.
inline bool is_from_node(const storage::Origin& origin, std::uint64_t node) {
  return ((origin.node ^ node) & origin_node_mask) == 0;
}

}  // namespace naru::broker
