// test/broker/app/store/scrubber_test.cpp
#include "broker/app/store/scrubber.hpp"

#include <catch2/catch.hpp>

#include "storage/kv/mem_kv.hpp"
#include "storage/tables/schema.hpp"
#include "test/support/manual_clock.hpp"

namespace naru::broker::scrubber_test {

TEST_CASE("A scrub that cannot begin within its hour is overdue", "[erasure]") {
  test::ManualClock clock;
  NodeStore store;
  Scrubber scrubber{clock, store, false, [](const auto& /*never_called*/) {}};
  const auto is_overdue_after = [&](Seconds time) {
    clock.advance(time);
    scrubber.tick();
    return store.erasures.is_scrub_overdue.load();
  };
  CHECK_FALSE(is_overdue_after(Seconds{86'400}));
  storage::MemKv disk;
  storage::CommitUnit unit;
  storage::write_record({{7, 1, 1}, storage::StreamsErased{1, {"car"}, {{"s", 6}}}}, unit);
  REQUIRE(store.erasures.index.commit(disk, unit.rows, storage::Durability::synced).has_value());
  CHECK_FALSE(is_overdue_after(Seconds{3'600}));
  CHECK(is_overdue_after(Seconds{120}));
}

}  // namespace naru::broker::scrubber_test
