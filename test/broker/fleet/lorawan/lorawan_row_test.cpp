#include "broker/fleet/lorawan/lorawan_row.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::lorawan_row_test {

TEST_CASE("a LoRaWAN device's row keeps a whole burst, and then only the last events",
          "[lorawan]") {
  LorawanRow row;
  WallMillis now = 5'000;
  for (std::uint64_t key = 1; key <= 1'030; ++key) row.add_event(key, ++now);
  CHECK(row.events.size() == 1'024);
  CHECK(row.events.front() == 7);
  row.add_event(1'031, now + LorawanRow::burst_gap);
  CHECK(row.events.size() == 64);
  CHECK(row.events.back() == 1'031);
}

}  // namespace naru::broker::lorawan_row_test
