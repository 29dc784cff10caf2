// broker/net/http/request_clock.cpp
#include "broker/net/http/request_clock.hpp"

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>

namespace naru::broker {
namespace {

class SystemRequestClock final : public RequestClock {
 public:
  Instant now() const override { return SystemClock{}.now(); }
  awaitable<void> sleep(Duration time) override {
    auto executor = co_await boost::asio::this_coro::executor;
    boost::asio::steady_timer timer{executor, time};
    auto woken = co_await timer.async_wait(boost::asio::as_tuple(boost::asio::use_awaitable));
    static_cast<void>(woken);
  }
};

thread_local RequestClock* clock_of_thread = nullptr;

}  // namespace

RequestClock& RequestClock::of_thread() {
  static SystemRequestClock system;
  return clock_of_thread != nullptr ? *clock_of_thread : system;
}

void RequestClock::set_for_thread(RequestClock* clock) { clock_of_thread = clock; }

}  // namespace naru::broker
