// broker/bridge/ping_delay.hpp
//
// A PINGREQ waits behind the publishes before it, and a large one brings no answer while it
// travels. PingDelay says how much longer than its keep alive a bridge must therefore wait.
// Meanwhile TCP's user timeout ends a connection whose bytes do not flow.
//
// A value; no IO.
#pragma once

#include <algorithm>
#include <utility>

#include "storage/base/clock.hpp"

namespace naru::broker {

class PingDelay {
 public:
  void on_publish(std::size_t bytes) { after_pings_ = std::max(after_pings_, bytes); }
  void on_ping() {
    before_pings_ = std::max(before_pings_, std::exchange(after_pings_, 0));
    ++pings_;
  }
  void on_response() {
    if (pings_ != 0) --pings_;
    if (pings_ == 0) before_pings_ = 0;
  }
  Seconds longest() const {
    constexpr std::size_t bytes_a_second_min = 1'000;
    return Seconds{
        static_cast<Seconds::rep>(std::max(before_pings_, after_pings_) / bytes_a_second_min)};
  }

 private:
  unsigned pings_ = 0;                              // Unanswered ones.
  std::size_t before_pings_ = 0, after_pings_ = 0;  // The largest publish of each time.
};

}  // namespace naru::broker
