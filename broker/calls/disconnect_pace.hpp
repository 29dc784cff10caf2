// broker/calls/disconnect_pace.hpp
//
// DisconnectPace spreads the disconnects of a drain or of `naru clients balance` over time.
//
// No IO. A value, used on one thread.
#pragma once

#include <cstddef>

#include "storage/base/token_bucket.hpp"

namespace naru::broker {

class DisconnectPace {
 public:
  static constexpr std::uint32_t rate_max = 10'000;

  // `rate` is in connections a second. REQUIRES: it is not 0.
  DisconnectPace(std::uint32_t rate, Instant now) : rate_(rate), bucket_(rate, now) {
    bucket_.take(rate - 1);  // It begins with one disconnect, and not with a burst.
  }

  std::uint32_t rate() const { return rate_; }
  // Returns the disconnects that have become due since the last call, for one second at most.
  std::size_t take_due(Instant now) {
    bucket_.refill(rate_, now);
    std::size_t due = 0;
    while (bucket_.try_take()) ++due;
    return due;
  }

 private:
  std::uint32_t rate_;
  TokenBucket bucket_;
};

}  // namespace naru::broker
