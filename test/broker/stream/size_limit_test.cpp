// test/broker/stream/size_limit_test.cpp
//
// Goal: a limit of bytes deletes only what exact sizes prove to be too much, and ends within the
// limit. Method: random lanes with a few large records, against the list of all records.

#include "broker/stream/size_limit.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

#include "storage/base/rng.hpp"

namespace naru::broker::size_limit_test {
namespace {

struct Lane {
  struct Record {
    std::uint64_t bytes = 0;
    WallMillis at = 0;
  };
  std::vector<Record> records;  // By offset.
  std::uint64_t first = 0;
  RecordSpans spans;

  void append(Record record) {
    spans.add(records.size(), record.bytes, record.at);
    spans.date(records.size(), record.at);
    records.push_back(record);
  }
  void trim(std::uint64_t offset) { spans.trim(first = offset); }
  void reload(std::uint64_t estimate) {
    spans = {};
    if (first < records.size()) spans.add_unread(first, records.size(), estimate);
  }
  void read(const RecordSpan& span) {
    RecordSpans found;
    for (std::uint64_t offset = span.begin; offset < span.end; ++offset)
      found.add(offset, records[offset].bytes, records[offset].at);
    found.date_by_receipt([](WallMillis at) { return at; });
    REQUIRE(spans.replace(span, found));
  }
};

std::uint64_t stored_bytes(const std::vector<Lane>& lanes) {
  std::uint64_t bytes = 0;
  for (const Lane& lane : lanes) {
    for (std::uint64_t offset = lane.first; offset < lane.records.size(); ++offset)
      bytes += lane.records[offset].bytes;
  }
  return bytes;
}

// Returns false if the plan is empty.
bool follow_plan(std::vector<Lane>& lanes, std::uint64_t limit) {
  SpansOfLanes spans;
  for (std::size_t lane = 0; lane < lanes.size(); ++lane) {
    REQUIRE(lanes[lane].spans.all().size() <= RecordSpans::spans_max);
    spans[static_cast<std::uint16_t>(lane)] = lanes[lane].spans.all();
  }
  const SizePlan plan = plan_size_limit(spans, limit);
  for (const auto& [lane, offset] : plan.first_to_keep) lanes[lane].trim(offset);
  for (const auto& [lane, span] : plan.to_read) {
    if (span.end > lanes[lane].first) lanes[lane].read(span);
  }
  return !plan.first_to_keep.empty() || !plan.to_read.empty();
}

TEST_CASE("A limit of bytes holds whatever the estimates of loaded lanes are", "[stream]") {
  constexpr std::uint64_t large = 5'000;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    Rng rng{seed};
    std::vector<Lane> lanes(1 + rng.below(5));
    const std::uint64_t limit = 10 * large << rng.below(6);
    for (WallMillis now = 1; now <= 5'000; ++now) {
      Lane& lane = lanes[rng.below(lanes.size())];
      lane.append({rng.chance(0.01) ? large : 50 + rng.below(100), now});
      if (rng.chance(0.001)) lane.reload(rng.chance(0.5) ? 0 : 100 * limit);
      if (rng.chance(0.001)) lane.trim(lane.first + rng.below(lane.records.size() - lane.first));
      if (!rng.chance(0.001) && now != 5'000) continue;

      const std::uint64_t before = stored_bytes(lanes);
      for (int plans = 0; follow_plan(lanes, limit); ++plans) REQUIRE(plans < 10);
      const std::uint64_t after = stored_bytes(lanes);
      REQUIRE(after <= limit);
      REQUIRE(after >= (before <= limit ? before : limit - limit / 10));
    }
  }
}

TEST_CASE("A limit of bytes deletes the oldest records of all lanes first", "[stream]") {
  std::vector<Lane> lanes(3);
  for (WallMillis now = 1; now <= 3'000; ++now) lanes[(now - 1) / 1'000].append({100, now});
  while (follow_plan(lanes, 150'000)) {
  }
  CHECK(lanes[0].first == 1'000);
  CHECK(lanes[1].first >= 500);
  CHECK(lanes[1].first <= 650);
  CHECK(lanes[2].first == 0);
}

}  // namespace
}  // namespace naru::broker::size_limit_test
