// broker/services/sinks/sink_json.hpp
//
// Sinks as /v1/sinks, /v1/status and /v1/metrics tell of them.
//
// Edge: a coroutine on shard 0; the rest is pure. Bounded by the sinks of the configuration.
#pragma once

#include <vector>

#include "broker/calls/control.hpp"
#include "broker/net/http/json_text.hpp"
#include "broker/sink/sink_facts.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

// With what lanes say of their lag, which is never behind what was acknowledged.
awaitable<std::vector<SinkFacts>> ask_sinks(Control* control, std::vector<SinkFacts> sinks);
Json sinks_json(const std::vector<SinkFacts>& sinks, WallMillis now);
// How long ago the oldest record was received that the target does not have yet.
std::uint64_t lag_seconds(const SinkLag& lag, WallMillis now);

}  // namespace naru::broker
