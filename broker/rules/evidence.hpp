// broker/rules/evidence.hpp
//
// Evidence is what Naru knows about the age of reported values. is_fit() is the only function that
// lets a guard rely on a value. Later events, such as a lost report, can only revoke that.
//
// The default of every field proves nothing, so a path that states no evidence makes unfit values.
//
// No IO. A value. Its fields are sent between nodes and stored in spools.
#pragma once

#include <algorithm>
#include <cstdint>

#include "storage/base/clock.hpp"

namespace naru::broker {

// A device's clock may be this far ahead of the broker's and still count as right.
inline constexpr WallMillis clock_tolerance = 10'000;

// How Naru knows when values were measured. Append only.
enum class TimeSource : std::uint8_t {
  unknown,  // As for a will, a delayed publish, or a time of 0 from a clock that was never set.
  arrival,  // The report states no time, and came straight from its sender.
  device_clock,  // The report states a time that can be right.
  clock_ahead,   // The report states a time beyond the tolerance.
};

struct Evidence {
  // The time that the report states, at most that of its arrival. If it is 0, the values are dated
  // at their arrival.
  WallMillis measured_at = 0;
  TimeSource source = TimeSource::unknown;
  bool may_be_repeat = false;  // Set if the client says that it has sent the report before.

  static constexpr Evidence of_arrival() { return {0, TimeSource::arrival}; }
  // For a report that states no time. A gateway knows only its least age, which proves nothing.
  static constexpr Evidence of_gateway_time(WallMillis time) {
    return time == 0 ? of_arrival() : Evidence{time, TimeSource::unknown};
  }
  // A time in the future would keep newer values out of the state, so it is capped.
  static constexpr Evidence of_stated_time(double stated, WallMillis arrival) {
    if (!(stated > 0)) return {};
    const bool is_ahead = stated > static_cast<double>(arrival + clock_tolerance);
    return {static_cast<WallMillis>(std::max(1.0, std::min(stated, static_cast<double>(arrival)))),
            is_ahead ? TimeSource::clock_ahead : TimeSource::device_clock};
  }

  // Returns the evidence of a sample that has travelled in a message with this evidence.
  constexpr Evidence within(const Evidence& message) const {
    const bool has_lost_arrival =
        source == TimeSource::arrival && message.source != TimeSource::arrival;
    return {measured_at, has_lost_arrival ? TimeSource::unknown : source,
            may_be_repeat || message.may_be_repeat};
  }

  bool operator==(const Evidence&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(measured_at, source, may_be_repeat);
  }
};

// Returns true if the time that the values get is proved to be that of their measurement.
constexpr bool is_fit(const Evidence& evidence) {
  switch (evidence.source) {
    case TimeSource::arrival: return !evidence.may_be_repeat;
    case TimeSource::device_clock: return evidence.measured_at != 0;
    case TimeSource::unknown:
    case TimeSource::clock_ahead: break;
  }
  return false;
}

}  // namespace naru::broker
