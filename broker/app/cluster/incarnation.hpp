// broker/app/cluster/incarnation.hpp
//
// Chooses the incarnation under which a starting node talks to its cluster. It must be higher than
// every earlier one of that node. Peers ignore a lower one, and a repeated one would reuse the
// nonces of the node's datagrams (cluster/wire/seal.hpp).
//
// A restored node does not know its last incarnation, so the wall clock provides a bound: no node
// uses an incarnation that is more than incarnation_lead_max above the clock's seconds. A restored
// node continues above that bound.
//
// No IO.
#pragma once

#include <algorithm>
#include <cstdint>

#include "storage/base/clock.hpp"

namespace naru::broker {

// A node can start this many times within a second before it has to wait.
inline constexpr std::uint32_t incarnation_lead_max = 60;

struct Incarnation {
  std::uint32_t number = 0;
  Millis wait{0};  // Before the number is used. At most a second.
};

// `stored` is the incarnation in the data directory, which is outdated if `is_rolled_back`.
inline Incarnation choose_incarnation(std::uint32_t stored, bool is_rolled_back, WallMillis now) {
  const auto seconds = static_cast<std::uint32_t>(now / 1'000);
  const std::uint32_t above_bound = seconds + incarnation_lead_max + 1;
  const std::uint32_t number = std::max(stored + 1, is_rolled_back ? above_bound : seconds);
  // A still higher number means that the clock was set back, perhaps by years.
  if (number != above_bound) return {number};
  return {number, Millis{1'000 - static_cast<Millis::rep>(now % 1'000)}};
}

}  // namespace naru::broker
