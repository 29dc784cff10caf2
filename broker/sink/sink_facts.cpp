#include "broker/sink/sink_facts.hpp"

#include <array>

namespace naru::broker {

std::string_view name(SinkCore::State state) {
  constexpr std::array<std::string_view, 4> names = {"connecting", "delivering", "stalled",
                                                     "paused"};
  return names[static_cast<std::size_t>(state)];
}

std::string problem_of(const SinkFacts& sink) {
  if (sink.state == SinkCore::State::paused && sink.lost_in_state != 0) {
    return "sink " + sink.name + " has been paused for " + std::to_string(sink.since.count()) +
           " s, and " + std::to_string(sink.lost_in_state) +
           " records expired before delivery; resume it with `naru sinks resume " + sink.name + "`";
  }
  if (sink.state != SinkCore::State::stalled) return {};
  return "sink " + sink.name + " has been stalled for " + std::to_string(sink.since.count()) +
         " s, " + std::to_string(sink.lag.records) + " records pending: " + sink.last_error;
}

}  // namespace naru::broker
