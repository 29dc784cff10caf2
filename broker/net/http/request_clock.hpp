// broker/net/http/request_clock.hpp
//
// RequestClock is the time by which the API's routes wait. It is the system's, unless the
// simulator has set its own for the thread.
#pragma once

#include "broker/net/http/awaitable.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class RequestClock {
 public:
  virtual ~RequestClock() = default;
  virtual Instant now() const = 0;
  virtual awaitable<void> sleep(Duration time) = 0;

  static RequestClock& of_thread();
  // Null restores the system's clock.
  static void set_for_thread(RequestClock* clock);
};

}  // namespace naru::broker
