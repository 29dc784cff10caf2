// broker/sink/throttle_wait.hpp
//
// ThrottleWait finds the time in which a service that limits the rate admits a request again. A
// success does not reset it, because the next request would be refused for the same time. Services
// ban a client for many refusals: ntfy.sh does so for 500 in 30 minutes.
//
// No IO. Lives on the sink's thread. Owned by BatchQueue. Bounded by wait_max.
#pragma once

#include <algorithm>
#include <utility>

#include "storage/base/clock.hpp"

namespace naru::broker {

class ThrottleWait {
 public:
  static constexpr Duration wait_min = Seconds{1}, wait_max = Seconds{60};

  // Returns how long to wait after a refusal. The wait doubles if the previous one was too short,
  // and otherwise shrinks by a tenth.
  Duration on_refused(Instant now) {
    const bool was_enough = std::exchange(has_succeeded_, false);
    if (now >= forget_at_) {
      wait_ = wait_min;
    } else {
      wait_ = std::clamp(was_enough ? wait_ - wait_ / 10 : 2 * wait_, wait_min, wait_max);
    }
    forget_at_ = now + wait_ + wait_max;
    return wait_;
  }
  void on_accepted() { has_succeeded_ = true; }

 private:
  Duration wait_ = wait_min;
  Instant forget_at_{};
  bool has_succeeded_ = false;  // Set by a success; cleared by a refusal.
};

}  // namespace naru::broker
