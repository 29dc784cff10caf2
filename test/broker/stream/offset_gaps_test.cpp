// test/broker/stream/offset_gaps_test.cpp
//
// A stream that has skipped offsets counts, trims and numbers as one that has not.

#include "broker/stream/offset_gaps.hpp"

#include <catch2/catch.hpp>

#include "broker/stream/stream_lane.hpp"
#include "test/broker/sink/sink_stage.hpp"

namespace naru::broker::offset_gaps_test {
namespace {

constexpr WallMillis today = 1'800'000'000'000;

OffsetGaps gaps_of(BytesView text) { return OffsetGaps::parse(text).value(); }

storage::StreamAppended append(StreamLane& lane, std::uint64_t floor, WallMillis at = today) {
  if (auto gaps = lane.reserve_gap(floor)) lane.apply(std::move(*gaps));
  const StreamLane::Place place = lane.reserve("key", floor);
  storage::StreamAppended record{"s", place.offset, {"key", place.sequence, 0, {}, {}}, false};
  lane.apply(record, at);
  lane.date(place.offset, at - today + 1);
  return record;
}

}  // namespace

TEST_CASE("Gaps keep their stored text and refuse any other", "[stream]") {
  CHECK(gaps_of("4-10,12-20").text() == "4-10,12-20");
  CHECK(gaps_of("").empty());
  for (const char* text :
       {"4", "4-", "4-4", "0-4", "4-10,", "4-10,10-20", "4,10", "-4-10", "4-x"}) {
    CAPTURE(text);
    CHECK_FALSE(OffsetGaps::parse(text));
  }
}

TEST_CASE("Counting and advancing leave the gaps out", "[stream]") {
  const OffsetGaps gaps = gaps_of("4-10,12-20");
  const std::vector<std::uint64_t> offsets{1, 2, 3, 10, 11, 20, 21, 22};
  for (std::uint64_t from = 1; from <= 22; ++from) {
    const auto first = std::ranges::lower_bound(offsets, from);
    CHECK(gaps.next(from) == *first);
    CHECK(gaps.previous(from) == *std::prev(std::ranges::upper_bound(offsets, from)));
    for (auto to = first; to != offsets.end(); ++to) {
      const auto records = static_cast<std::uint64_t>(to - first);
      CHECK(gaps.count(from, *to) == records);
      CHECK(gaps.advance(from, records) == *to);
    }
  }
}

TEST_CASE("Only gaps before the oldest record are merged", "[stream]") {
  const std::uint64_t first = GENERATE(1u, 1'000u);
  OffsetGaps gaps;
  for (std::uint64_t n = 0; n < 40; ++n) gaps.add(10 * n + 2, 10 * n + 11, first);
  CHECK(gaps.count(1, 401) == (first == 1 ? 40 : 16));
}

TEST_CASE("The offset after a loss is above the lost log with any clock", "[stream]") {
  const std::uint64_t first = offset_after_loss(today, 100);
  CHECK(offset_after_loss(today + 1'000, 100) > first + 200'000);
  CHECK(offset_after_loss(0, first) > first + 1'000'000'000);
  CHECK(offset_after_loss(2'840'140'800'000, 0) < std::uint64_t{1} << 48);  // 2060.
}

TEST_CASE("A stream continues above its floor and counts only its records", "[stream]") {
  constexpr std::uint64_t floor = 1'000'000;
  StreamLane lane;
  append(lane, 0);
  append(lane, 0);
  REQUIRE(lane.reserve_gap(floor));
  lane.rewind();  // The commit failed.
  lane.apply(lane.reserve_gap(floor).value());
  CHECK(lane.records() == 2);
  CHECK(lane.mark("s", floor).offset == 2);
  const storage::StreamAppended record = append(lane, floor, today + 600'000);
  CHECK(record.offset == floor + 1);
  CHECK(record.row.sequence == floor + 1);
  CHECK(lane.records() == 3);
  lane.apply(storage::StreamTrimmed{"s", 3});
  CHECK(lane.records() == 1);
  CHECK(lane.first() == floor + 1);
}

TEST_CASE("A sink crosses a gap without loss, lag or repetition", "[sink]") {
  constexpr std::uint64_t after = std::uint64_t{1} << 42;
  const std::uint64_t held = GENERATE_COPY(as<std::uint64_t>{}, 0, 9, after + 1);
  SinkStage stage;
  stage.append(5, 3);
  stage.lanes[5].gaps = gaps_of("4-" + std::to_string(after));
  stage.lanes[5].end = after;
  if (held > after) stage.append(5, 2);
  if (held != 0)
    stage.held = {{5, held}};  // The target has records of the lost log, or newer ones.
  stage.run(Seconds{1});
  CHECK(stage.core->lag().records == 0);
  if (held < after) stage.append(5, 2);
  stage.run(Seconds{1});
  std::vector<SinkPlace> expected{{5, 1}, {5, 2}, {5, 3}, {5, after}, {5, after + 1}};
  expected.erase(expected.begin(), expected.begin() + (held == 0 ? 0 : held < after ? 3 : 4));
  CHECK(stage.received == expected);
  CHECK(stage.core->counters().lost == 0);
  CHECK(stage.committed[5] == after + 2);
}

}  // namespace naru::broker::offset_gaps_test
