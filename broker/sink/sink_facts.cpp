#include "broker/sink/sink_facts.hpp"

#include <algorithm>
#include <array>
#include <cmath>

#include "broker/text/rough_amounts.hpp"

namespace naru::broker {

std::string_view name(SinkCore::State state) {
  constexpr std::array<std::string_view, 4> names = {"connecting", "delivering", "stalled",
                                                     "paused"};
  return names[static_cast<std::size_t>(state)];
}

std::optional<Seconds> time_until_retention(const SinkFacts& sink, Millis retention,
                                            std::uint64_t bytes_max, WallMillis now) {
  const bool waits =
      sink.state == SinkCore::State::stalled || sink.state == SinkCore::State::paused;
  if (!waits || !sink.lag.oldest) return std::nullopt;
  if (sink.lost_in_state != 0) return Seconds{0};
  const auto age = static_cast<double>(now - std::min(now, *sink.lag.oldest));
  auto lifetime = retention.count() == 0 ? HUGE_VAL : static_cast<double>(retention.count());
  if (bytes_max != 0 && sink.lag.bytes != 0) {
    const double share =
        static_cast<double>(bytes_max) * static_cast<double>(sink.lag.lanes) / cluster::lane_count;
    lifetime = std::min(lifetime, age * share / static_cast<double>(sink.lag.bytes));
  }
  if (std::isinf(lifetime)) return std::nullopt;
  return Seconds{static_cast<std::int64_t>(std::max(0.0, lifetime - age) / 1000)};
}

std::string problem_of(const SinkFacts& sink) {
  if (sink.state == SinkCore::State::paused && sink.lost_in_state != 0) {
    return "sink " + sink.name + " has been paused for " + std::to_string(sink.since.count()) +
           " s, and " + std::to_string(sink.lost_in_state) +
           " records expired before delivery; resume it with `naru sinks resume " + sink.name + "`";
  }
  if (sink.state != SinkCore::State::stalled) return {};
  std::string text = "sink " + sink.name + " has been stalled for " +
                     std::to_string(sink.since.count()) + " s, " +
                     std::to_string(sink.lag.records) + " records pending: " + sink.last_error;
  if (!sink.retention_in) return text;
  return text + "; the retention of stream " + sink.stream +
         describe_retention_in(*sink.retention_in);
}

}  // namespace naru::broker
