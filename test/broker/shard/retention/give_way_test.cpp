// test/broker/shard/retention/give_way_test.cpp
//
// Goal: data gives way in its order, only as far as the disk needs, and never in vain.

#include "broker/shard/retention/give_way.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::give_way_test {
namespace {

constexpr StoreMillis day = 86'400'000, now = 100 * day;

// Ten expired and 90 sent spans of 100 bytes, from the times 1 to 100, which do not compress.
DiskYield some_records() {
  DiskYield yield;
  for (StoreMillis time = 1; time <= 100; ++time)
    (time <= 10 ? yield.expired : yield.sent).bytes[time] = 100;
  yield.expired.streams = {"rentals"};
  yield.sent.streams = {"telemetry"};
  yield.stream_bytes = 9'999;
  return yield;
}

DiskLevel disk_with(std::int64_t headroom) { return {headroom, 400, 10'000}; }

GiveWay decide(const DiskYield& yield, std::int64_t headroom, bool is_short = false) {
  return decide_give_way(disk_with(headroom), yield, now, is_short);
}

DiskYield::Queue queue_of(const Bytes& client, std::uint64_t bytes, StoreMillis absence) {
  return {bytes, 1, {{client, now - absence}}};
}

}  // namespace

TEST_CASE("Nothing gives way above the reserve, and a short disk needs more", "[give_way]") {
  CHECK(decide(some_records(), 400).empty());
  CHECK_FALSE(decide(some_records(), 399).empty());
  CHECK_FALSE(decide(some_records(), 599, true).empty());
  CHECK(decide(some_records(), 600, true).empty());
}

TEST_CASE("Expired records give way before sessions, and sessions before sent records",
          "[give_way]") {
  DiskYield yield = some_records();
  yield.queues["small"] = queue_of("small", 600, 8 * day);
  yield.queues["large"] = queue_of("large", 900, 8 * day);
  CHECK(decide(yield, 300) == GiveWay{5});
  CHECK(decide(yield, -500) == GiveWay{10, {"large"}});
  yield.queues.clear();
  CHECK(decide(yield, -500) == GiveWay{10, {}, 13});
}

TEST_CASE("A session gives way only after a week", "[give_way]") {
  DiskYield yield;
  yield.queues["dashboard"] = queue_of("dashboard", 5'000, 7 * day);
  CHECK(decide(yield, -10).empty());
  CHECK_THAT(describe_yield(yield, now), Catch::Contains("only after a week"));
  yield.queues["dashboard"] = queue_of("dashboard", 5'000, 7 * day + 1);
  CHECK(decide(yield, -10) == GiveWay{0, {"dashboard"}});
}

TEST_CASE("A shared queue gives way only when all of its members are forgotten", "[give_way]") {
  DiskYield yield, first, second;
  yield.queues["shared"] = {5'000, 2, {}};
  first.queues["shared"].absent_since["one"] = now - 30 * day;
  yield.add(first);
  CHECK(decide(yield, -10).empty());

  DiskYield with_recent = yield;
  second.queues["shared"].absent_since["two"] = now - day;
  with_recent.add(second);
  CHECK(decide(with_recent, -10).empty());

  second.queues["shared"].absent_since["two"] = now - 8 * day;
  yield.add(second);
  CHECK(decide(yield, -10) == GiveWay{0, {"one", "two"}});
}

TEST_CASE("Nothing is deleted if that cannot make room", "[give_way]") {
  CHECK_FALSE(decide(some_records(), -9'999).empty());
  CHECK(decide(some_records(), -10'000).empty());
  const DiskLevel with_linked_backup{-10, 400, 0};
  CHECK(decide_give_way(with_linked_backup, some_records(), now, true).empty());
}

TEST_CASE("A small store keeps most of the space that other files have left", "[give_way]") {
  const auto decide_at = [](std::int64_t headroom) {
    return decide_give_way({headroom, 1'000'000, 10'000}, some_records(), now, false);
  };
  CHECK(decide_at(2'000).empty());
  CHECK(decide_at(1'999) == GiveWay{10, {}, 21});
}

TEST_CASE("Records that compress give way by the space that they take", "[give_way]") {
  CHECK(decide_give_way({0, 50, 2'000}, some_records(), now, false) == GiveWay{5});
}

}  // namespace naru::broker::give_way_test
