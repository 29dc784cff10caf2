#include "broker/bridge/ping_delay.hpp"

#include <catch2/catch.hpp>

TEST_CASE("A large publish extends the wait until a later ping is answered", "[bridge]") {
  naru::broker::PingDelay delay;
  delay.on_ping();
  delay.on_publish(300'000);
  delay.on_publish(100);
  delay.on_ping();
  delay.on_response();
  CHECK(delay.longest() == naru::Seconds{300});
  delay.on_response();
  CHECK(delay.longest() == naru::Seconds{0});
}
