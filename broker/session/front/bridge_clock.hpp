// broker/session/front/bridge_clock.hpp
//
// BridgeClock finds how long a bridge's message has been under way, from a time on the bridge's own
// monotonic clock. The fastest packet so far relates the two clocks, so no wait is overstated.
//
// No IO. A value, for one connection.
#pragma once

#include <algorithm>

#include "storage/base/clock.hpp"

namespace naru::broker {

class BridgeClock {
 public:
  BridgeClock() = default;
  explicit BridgeClock(Instant connect_arrival) : zero_(connect_arrival), checked_at_(zero_) {}

  // `queued_at` counts from the bridge's CONNECT.
  Millis wait_of(Millis queued_at, Instant now) {
    constexpr int drift_divisor = 2'000;  // Two clocks differ by at most 500 ppm.
    const Instant zero = zero_ + (now - checked_at_) / drift_divisor;
    const Duration wait = now - (zero + queued_at);
    if (wait >= Duration{}) return std::chrono::duration_cast<Millis>(wait);
    zero_ = zero + wait;
    checked_at_ = now;
    return {};
  }

 private:
  Instant zero_, checked_at_;
};

}  // namespace naru::broker
