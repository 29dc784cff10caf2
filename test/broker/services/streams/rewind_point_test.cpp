// test/broker/services/streams/rewind_point_test.cpp
//
// The search agrees with a scan of the whole lane.
#include "broker/services/streams/rewind_point.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

#include "storage/kv/mem_kv.hpp"
#include "storage/tables/message.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker::rewind_point_test {

TEST_CASE("A rewind finds its record beyond gaps and redriven records", "[sink]") {
  SinkLane lane{.lane = 3, .first = 10, .end = 10};
  lane.gaps.add(700, 8'000'000'000'000, lane.first);
  std::vector<WallMillis> times;
  storage::Batch batch;
  for (WallMillis now = 1000; now < 5000; ++now) {
    const bool is_redriven = now > 2500 && now < 3700;
    storage::MessageView view;
    view.stamp.received_at = times.emplace_back(is_redriven ? now - 2000 : now);
    const storage::StreamRow row{
        "car", 1, 0, {}, storage::Message::encoded_of(storage::Message::make(view))};
    batch.put(storage::Family::stream, storage::stream_key(lane.lane, "s", lane.end),
              storage::encode_row(row));
    lane.end = lane.gaps.next(lane.end + 1);
  }
  storage::MemKv store;
  REQUIRE(store.commit(batch, storage::Durability::synced).has_value());
  for (WallMillis time = 900; time < 5200; time += 123) {
    const auto first = std::ranges::find_if(times, [&](WallMillis each) { return each >= time; });
    const RewindPoint point = find_rewind_point(store, "s", lane, {}, time).value();
    CHECK(lane.gaps.count(lane.first, point.offset) ==
          static_cast<std::uint64_t>(first - times.begin()));
    CHECK(point.oldest == WallMillis{1000});
  }
}

TEST_CASE("No order of times hides a record from the search", "[sink]") {
  // Of each period, only the first three records are new. The shortest period makes runs merge.
  const auto period = GENERATE(as<std::uint64_t>{}, 7, 1100, 2900);
  const SinkLane lane{.lane = 3, .first = 5, .end = 4000};
  std::vector<WallMillis> times;
  TimeRuns runs;
  storage::Batch batch;
  for (std::uint64_t offset = lane.first; offset < lane.end; ++offset) {
    const WallMillis jitter = offset * 7919 % TimeRuns::step_min;
    storage::MessageView view;
    view.stamp.received_at =
        times.emplace_back(offset * 100 + jitter + (offset % period < 3 ? 500'000 : 0));
    const storage::StreamRow row{
        "car", 1, 0, {}, storage::Message::encoded_of(storage::Message::make(view))};
    batch.put(storage::Family::stream, storage::stream_key(lane.lane, "s", offset),
              storage::encode_row(row));
    runs.add(offset, times.back());
  }
  CHECK(runs.closed().size() == std::min<std::uint64_t>(lane.end / period, TimeRuns::runs_max));
  storage::MemKv store;
  REQUIRE(store.commit(batch, storage::Durability::synced).has_value());
  for (WallMillis time = 0; time < 950'000; time += 23'456) {
    const auto first = std::ranges::find_if(times, [&](WallMillis each) { return each >= time; });
    CHECK(find_rewind_point(store, "s", lane, runs, time).value().offset ==
          lane.first + static_cast<std::uint64_t>(first - times.begin()));
  }
}

}  // namespace naru::broker::rewind_point_test
