// broker/sink/sink_facts.hpp
//
// SinkFacts is what others are told of a sink on this node.
//
// Sans-IO; a value. Lives on any thread.
#pragma once

#include <string>
#include <string_view>

#include "broker/sink/sink_core.hpp"

namespace naru::broker {

struct SinkFacts {
  std::string name, kind, stream, target;
  SinkCore::State state = SinkCore::State::connecting;
  Seconds since{0};  // For how long it has been in that state.
  std::string last_error;
  SinkLag lag;
  SinkCounters counters;
  std::uint64_t lost_in_state = 0;
  std::string damage{};  // The first that its target has reported since the sink started.
  std::optional<Seconds> retention_in{};  // See time_until_retention().
};

// The outcome of `naru sinks test`.
struct SinkTest {
  bool is_ok = false;
  std::string detail;  // What was checked, or what is wrong.
};

std::string_view name(SinkCore::State state);
// Returns when a stream with this retention will delete the oldest pending record; 0 if it has.
// Returns nothing unless the sink is stalled or paused, and has pending records. Either limit is 0
// if it does not apply. For `bytes_max`, it assumes that records keep arriving as they have.
std::optional<Seconds> time_until_retention(const SinkFacts& sink, Millis retention,
                                            std::uint64_t bytes_max, WallMillis now);
// A sentence for `naru status` while it is stalled, or loses records for being paused; else empty.
std::string problem_of(const SinkFacts& sink);

}  // namespace naru::broker
