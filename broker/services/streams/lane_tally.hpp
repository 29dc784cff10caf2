// broker/services/streams/lane_tally.hpp
//
// LaneTally is what the lanes of all shards hold. It reads running totals, and visits only the
// sessions that have queued messages, a few thousand at a time.
//
// Edge: coroutines on shard 0; the counting runs on the shard it counts.
// Lives on: the heap. The shards add to one tally, one after another.
// Bounded by: entries_a_step sessions in one turn of a shard, and one lane more.
#pragma once

#include <span>

#include "broker/calls/ask.hpp"
#include "broker/services/streams/stream_totals.hpp"
#include "broker/session/hop/hop.hpp"
#include "broker/session/state/lane_state.hpp"
#include "storage/base/metrics.hpp"

namespace naru::broker {

inline constexpr std::size_t entries_a_step = 4096;

struct CommandTally {  // By state, in the order of CommandState.
  std::uint64_t queued = 0, sent = 0, delivered = 0, accepted = 0, running = 0;
  std::uint64_t succeeded = 0, failed = 0, rejected = 0, expired = 0, cancelled = 0;
  std::uint64_t superseded = 0;
};
std::span<const MetricRow<CommandTally>> command_rows();

struct LaneTally {
  SessionTally sessions;
  CommandTally commands;
  std::uint64_t commands_open = 0, commands_ended = 0;
  StreamTotalsByName streams;
};

// Returns the number of entries that it has examined, which counts towards entries_a_step.
using LaneScanner = std::function<std::size_t(const LaneState&)>;
// Calls `visit` for each lane that this node leads, on the lane's shard, and one lane at a time.
// The visitor must own what it writes to, because it can outlive the caller.
awaitable<void> visit_led_lanes(Control* control, LaneScanner visit);

awaitable<LaneTally> tally_lanes(Control* control);

}  // namespace naru::broker
