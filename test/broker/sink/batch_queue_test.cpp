// test/broker/sink/batch_queue_test.cpp
//
// BatchQueue against a model service that fails at random, and the formats of ids and marks.

#include "broker/sink/batch_queue.hpp"

#include <algorithm>
#include <map>
#include <set>

#include <catch2/catch.hpp>

#include "broker/sink/delivery_mark.hpp"
#include "broker/sink/record_json.hpp"

namespace naru::broker::batch_queue_test {
namespace {

using Fate = BatchItem::Fate;

BatchItem item_at(std::uint64_t offset, std::uint64_t key = 0, std::size_t bytes = 1) {
  return {.place = {0, offset}, .key_hash = key, .received_at = offset, .data = Bytes(bytes, 'x')};
}

struct ModelService {
  Rng& rng;
  bool fails_single_items;
  std::map<std::uint64_t, std::vector<std::uint64_t>> stored{};  // Offsets by key.

  static bool is_bad(const BatchItem& item) { return item.place.offset % 37 == 0; }

  BatchAttempt take(std::vector<BatchItem>& batch) {
    if (rng.below(5) == 0) return {"down"};
    if (std::ranges::any_of(batch, is_bad)) return {"bad", true};
    for (BatchItem& item : batch) {
      if (fails_single_items && rng.below(3) == 0) continue;
      item.fate = Fate::delivered;
      stored[item.key_hash].push_back(item.place.offset);
    }
    return {"throttled"};
  }
};

}  // namespace

TEST_CASE("Each item is delivered once and in its key's order, or rejected alone", "[sink]") {
  const auto seed = GENERATE(range<std::uint64_t>(1, 41));
  constexpr std::uint64_t items = 300;
  Rng rng{seed};
  const BatchLimits limits{1 + rng.below(20), 50, Millis{100}, seed % 2 == 0};
  BatchQueue queue{limits, rng.fork()};
  ModelService service{rng, limits.one_per_key};
  decltype(service.stored) expected;
  std::set<std::uint64_t> finished;
  Instant now{};
  for (std::uint64_t added = 0; finished.size() < items; now = now + Millis{30}) {
    for (std::uint64_t more = rng.below(6); more != 0 && added < items; --more) {
      ++added;
      BatchItem item = item_at(added, rng.below(7), added % 50 == 49 ? 80 : 1 + rng.below(9));
      if (!ModelService::is_bad(item)) expected[item.key_hash].push_back(added);
      queue.add(std::move(item), now);
    }
    REQUIRE((added < items || queue.deadline() != Instant::never()));
    std::vector<BatchItem> batch = queue.next(now);
    if (batch.empty()) continue;
    std::size_t bytes = 0;
    for (const BatchItem& item : batch) bytes += item.data.size();
    REQUIRE((batch.size() <= limits.records && (batch.size() == 1 || bytes <= limits.bytes)));
    REQUIRE(queue.next(now).empty());
    const BatchAttempt attempt = service.take(batch);
    for (const BatchItem& item : queue.on_attempt(std::move(batch), attempt, now)) {
      REQUIRE(finished.insert(item.place.offset).second);
      REQUIRE((item.fate == Fate::rejected) == ModelService::is_bad(item));
    }
  }
  CHECK(service.stored == expected);
}

TEST_CASE("The halving for an odd key does not delay the other keys", "[sink]") {
  const bool keeps_lane_order = GENERATE(false, true);
  BatchQueue queue{{.records = 500, .bytes = 500, .keeps_lane_order = keeps_lane_order}, Rng{1}};
  for (std::uint64_t offset = 0; offset < 400; ++offset) {
    BatchItem item = item_at(offset, offset % 4);
    item.place.lane = static_cast<LaneId>(offset % 2);  // Key 3 shares the lane of the odd key 1.
    queue.add(std::move(item), {});
  }
  std::map<LaneId, std::vector<std::uint64_t>> finished;
  std::size_t requests = 0;
  for (; finished[0].size() < 200; ++requests) {
    std::vector<BatchItem> batch = queue.next({});
    REQUIRE_FALSE(batch.empty());
    const bool is_rejected = std::ranges::count(batch, 1u, &BatchItem::key_hash) != 0;
    if (!is_rejected) {
      for (BatchItem& item : batch) item.fate = Fate::delivered;
    }
    for (const BatchItem& item : queue.on_attempt(std::move(batch), {"", is_rejected}, {}))
      finished[item.place.lane].push_back(item.place.offset);
  }
  CHECK(requests < 30);
  CHECK((keeps_lane_order ? std::ranges::is_sorted(finished[1]) : finished[1].size() >= 100));
}

TEST_CASE("A batch waits to fill, and a retry waits as long as the service asks", "[sink]") {
  BatchQueue queue{{2, 100, Millis{500}}, Rng{1}};
  const Instant start{Seconds{1}};
  queue.add(item_at(1), start);
  CHECK(queue.deadline() == start + Millis{500});
  queue.flush(start);
  queue.on_attempt(queue.next(start), {"busy", false, Seconds{7}}, start);
  queue.flush(start);
  CHECK(queue.deadline() == start + Seconds{7});
  const Instant later = queue.deadline();
  queue.on_attempt(queue.next(later), {"busy", false, Seconds{86'400}}, later);
  CHECK(queue.deadline() == later + BatchQueue::retry_after_max);
}

TEST_CASE("A service that limits the rate gets its full rate, and few refused requests", "[sink]") {
  // A bucket of 60 requests, which gains one in each period. ntfy's period is 5 s.
  const Duration period = GENERATE(Millis{50}, Millis{5000}, Millis{20'000});
  const Duration span = Seconds{1800};
  BatchQueue queue{{.records = 1, .bytes = 100}, Rng{1}};
  const Instant start{Seconds{10'000}};
  Instant empty_at = start - 60 * period;
  std::int64_t accepted = 0, refused = 0;
  queue.add(item_at(1), start);
  for (Instant now = start; now < start + span; now = std::max(now, queue.deadline())) {
    std::vector<BatchItem> batch = queue.next(now);
    empty_at = std::max(empty_at, now - 60 * period);
    if (empty_at + period > now) {
      ++refused;
      queue.on_attempt(std::move(batch), {.error = "429", .is_throttled = true}, now);
      continue;
    }
    empty_at = empty_at + period;
    ++accepted;
    batch.at(0).fate = Fate::delivered;
    queue.on_attempt(std::move(batch), {}, now);
    queue.add(item_at(1), now);
  }
  CHECK(accepted >= span / period);
  CHECK(refused <= span / std::max(period, ThrottleWait::wait_min) * 5 / 4 + 10);
}

TEST_CASE("A mark covers the stored records, but not rejected ones or a new stream's", "[sink]") {
  DeliveryMark mark;
  for (const std::uint64_t offset : {1u, 2u, 3u}) mark.add(item_at(offset), offset == 2);
  CHECK(mark.text() == "4 3 2");  // Stored in buckets and databases.
  CHECK(DeliveryMark::parse("4 3 2") == mark);
  CHECK((mark.covers(item_at(1)) && mark.covers(item_at(3))));
  CHECK_FALSE((mark.covers(item_at(2)) || mark.covers(item_at(4))));

  SECTION("a rejected record is accepted later") {
    mark.add(item_at(2));
    CHECK(mark.text() == "4 3");
  }
  SECTION("its dead letter is committed") {
    BatchItem next = item_at(4);
    next.committed = 3;
    mark.add(next);
    CHECK(mark.text() == "5 4");
  }
  SECTION("the stream is created again") {
    BatchItem first = item_at(1);
    first.received_at = 9;
    CHECK_FALSE(mark.covers(first));
    mark.add(first);
    CHECK(mark.text() == "2 9");
  }
}

TEST_CASE("A record's id is the same in every release", "[sink]") {
  storage::MessageView view;
  view.origin.node = 7;
  view.stamp.received_at = 1'795'338'000'123;
  const SinkRecord record{"D-1", 9, storage::Message::make(view)};
  CHECK(record_id("reports", {5, 101}, record) == "5-101-1-edd265122b9f4d43");
  CHECK(record_id("seconds", {5, 101}, record) != record_id("reports", {5, 101}, record));
}

}  // namespace naru::broker::batch_queue_test
