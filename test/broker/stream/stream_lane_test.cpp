// test/broker/stream/stream_lane_test.cpp
//
// Goal: offsets and sequences without gaps, given back on failure, and a mark that stands for all
// before it. Method: short dialogues; then a random life that a second lane follows.

#include "broker/stream/stream_lane.hpp"

#include <catch2/catch.hpp>

#include "storage/base/rng.hpp"
#include "test/support/memory_pages.hpp"

namespace naru::broker::stream_lane_test {
namespace {

storage::StreamAppended record(std::uint64_t offset, BytesView key, std::uint64_t sequence) {
  storage::StreamAppended made;
  made.stream = "s";
  made.offset = offset;
  made.row.key = Bytes{key};
  made.row.sequence = sequence;
  return made;
}

constexpr WallMillis wall = 1'700'000'000'000;
constexpr std::uint64_t minute = 60'000;
constexpr std::uint64_t hour = 60 * minute;

Bytes durable(const StreamLane& lane) {
  Bytes out;
  encode_fields(lane.mark("s"), out);
  return out;
}

}  // namespace

TEST_CASE("A stream gives an offset to each record and a sequence to each of a key", "[stream]") {
  StreamLane lane;
  CHECK(lane.end() == 1);
  const auto first = lane.reserve("a");
  const auto second = lane.reserve("b");
  const auto third = lane.reserve("a");
  CHECK((first.offset == 1 && first.sequence == 1));
  CHECK((second.offset == 2 && second.sequence == 1));
  CHECK((third.offset == 3 && third.sequence == 2));
  lane.apply(record(1, "a", 1), 1000);
  lane.rewind();
  const auto again = lane.reserve("a");
  CHECK((again.offset == 2 && again.sequence == 2));
  CHECK(lane.reserve("b").sequence == 1);
  lane.apply(record(1, "a", 1), 1000);
  CHECK(lane.records() == 1);
}

TEST_CASE("Keys without a record make room, and nobody has a sequence twice", "[stream]") {
  StreamLane lane, follower;
  const auto both = [&](const auto& change) {
    lane.apply(change);
    follower.apply(change);
  };
  const auto append = [&](BytesView key) {
    const StreamLane::Place place = lane.reserve(key);
    for (StreamLane* each : {&lane, &follower}) {
      each->apply(record(place.offset, key, place.sequence), wall);
    }
    return place.sequence;
  };
  for (const char* key : {"a", "a", "a", "b", "c"}) append(key);
  CHECK_FALSE(lane.forget_keys("s", 5));
  both(storage::StreamTrimmed{"s", 5});  // Only "c" has a record.
  REQUIRE(lane.forget_keys("s", 5));
  CHECK(lane.is_forgetting());
  lane.rewind();
  CHECK_FALSE(lane.is_forgetting());
  CHECK(lane.keys() == 3);
  const auto mark = lane.forget_keys("s", 5);
  REQUIRE(mark);
  const auto back = lane.reserve("b");  // While the mark is on its way.
  both(*mark);
  CHECK(follower.keys() == 1);
  for (StreamLane* each : {&lane, &follower}) each->apply(record(back.offset, "b", 2), wall);
  CHECK(back.sequence == 2);
  CHECK(append("a") == 4);
  CHECK(append("new") == 4);
  CHECK(append("c") == 2);
  CHECK(durable(lane) == durable(follower));
  StreamLane restarted;
  restarted.apply(lane.mark("s"));
  CHECK(durable(restarted) == durable(lane));
  CHECK(restarted.reserve("other").sequence == 4);
}

TEST_CASE("A trim forgets the keys that it leaves without a record, beyond a few", "[stream]") {
  StreamLane lane;
  for (const char* key : {"a", "a", "b", "c", "d"}) {
    const StreamLane::Place place = lane.reserve(key);
    lane.apply(record(place.offset, key, place.sequence), wall);
  }
  lane.reserve_trim(4);
  CHECK_FALSE(lane.forget_keys("s", 5, 2));
  lane.reserve_trim(5);
  const auto mark = lane.forget_keys("s", 5, 2);
  REQUIRE(mark);
  lane.apply(storage::StreamTrimmed{"s", 5});
  lane.apply(*mark);
  CHECK(lane.keys() == 1);
  CHECK(lane.reserve("d").sequence == 2);
  CHECK(lane.reserve("a").sequence == 3);
}

TEST_CASE("The mark of a trim restores the keys of records that were deleted early", "[stream]") {
  StreamLane leader, replica;
  leader.apply({1, 7}, "early", 10, 1'000);
  for (StreamLane* const each : {&leader, &replica}) {
    each->apply({2, 1}, "late", 10, 1'000);
    each->apply(storage::StreamTrimmed{"s", 3});
  }
  replica.apply(leader.mark("s"));
  CHECK(replica.reserve("early").sequence == 8);
}

TEST_CASE("A seek skips nothing in front of a redriven record", "[stream]") {
  StreamLane lane;
  lane.apply(record(1, "a", 1), wall);
  lane.apply(record(2, "a", 2), wall + 600'000);
  lane.apply(record(3, "a", 3), wall + 650'000);
  lane.apply(record(4, "b", 1), wall);
  lane.apply(record(5, "b", 2), wall + 700'000);
  CHECK(lane.seek(wall + 630'000) == 2);
  CHECK(lane.seek(wall + 660'000) == 5);
  CHECK(lane.end_of("a") == 4);
  CHECK(lane.end_of("c") == 0);
}

TEST_CASE("Retention keeps all that may be younger than the limit", "[stream]") {
  StreamLane lane;
  for (std::uint64_t i = 1; i <= 10; ++i) {
    lane.apply(record(i, "a", i), wall + i * 60'000);
    lane.date(i, i * 60'000);
  }
  CHECK(lane.trim_point(0) == 1);
  CHECK(lane.trim_point(180'000) <= 3);
  CHECK(lane.trim_point(180'001) == 3);
  CHECK(lane.trim_point(10'000'000) == lane.end());
  CHECK(lane.seek(wall + 180'000) <= 3);
  CHECK(lane.seek(wall + 10'000'000) == 10);
  lane.apply(storage::StreamTrimmed{"s", 5});
  CHECK(lane.first() == 5);
  lane.apply(storage::StreamTrimmed{"s", 3});
  CHECK(lane.first() == 5);
  CHECK(lane.records() == 6);
}

TEST_CASE("A clock that is set ends no retention, and none lasts longer", "[stream]") {
  for (const WallMillis set_to : {wall - hour, wall + hour}) {
    StreamLane lane;
    for (std::uint64_t i = 1; i <= 20; ++i) {  // A minute apart; the clock is set after ten.
      const WallMillis now = (i <= 10 ? wall : set_to) + i * minute;
      lane.apply(record(i, "a", i), now);
      lane.date(i, i * minute);
    }
    CHECK(lane.trim_point(0) == 1);
    CHECK(lane.trim_point(11 * minute) <= 11);
    CHECK(lane.trim_point(11 * minute) >= 9);
    CHECK(lane.trim_point(23 * minute) == lane.end());
  }
}

TEST_CASE("Records without a date expire only with a later date", "[stream]") {
  StreamLane lane;
  lane.load_first(1, wall);
  lane.apply(storage::StreamMarked{"s", 100, 1, {}});
  CHECK(lane.trim_point(9 * hour) == 1);
  lane.apply(storage::StreamDated{"s", 101, hour});
  lane.apply(record(101, "a", 1), wall);
  CHECK(lane.trim_point(hour) == 1);
  CHECK(lane.trim_point(hour + 1) == lane.end());
}

TEST_CASE("A retention of seconds does not wait for a minute", "[stream]") {
  StreamDates dates;
  dates.add_stored(1, dates.reserve(hour).value_or(0));
  CHECK(dates.expired_end(hour, 2) == 0);
  CHECK(dates.expired_end(hour + 6'000, 2) == 2);
}

TEST_CASE("The dates of a year are few, never early and little late", "[stream]") {
  constexpr StoreMillis step = 40'000, start = 0 - 999 * hour;  // Before this store began.
  const StoreMillis retention = GENERATE(as<StoreMillis>{}, 48, 720) * hour;
  test::MemoryPages pages{1'024, 5};
  StreamDates dates{&pages};
  std::size_t memory = 0;
  std::uint64_t stored = 0, fewest = UINT64_MAX, most = 0;
  for (std::uint64_t offset = 1; offset < 8'760 * hour / step; ++offset) {
    const StoreMillis now = start + offset * step;
    if (const auto until = dates.reserve(now)) dates.add_stored(offset, *until), ++stored;
    dates.trim(dates.expired_end(now - retention, offset + 1));
    most = std::max(most, offset - dates.first(0));
    memory = std::max(memory, dates.memory());
    if (offset * step > retention) fewest = std::min(fewest, offset - dates.first(0));
  }
  CHECK(fewest * step >= retention);
  CHECK(most * step <= retention + std::max(2 * minute, retention / 2'000));
  CHECK(stored < 3'000 * (8'760 * hour / retention));
  CHECK(memory < 10'000);
  CHECK(pages.size() < 150);
}

TEST_CASE("After a start, a redriven record still ends a run", "[stream]") {
  const std::vector<WallMillis> times{wall, wall + hour, wall + minute};
  StreamLane before, lane;
  for (std::uint64_t i = 1; i <= 3; ++i) before.apply(record(i, "a", i), times[i - 1]);
  const auto marked = GENERATE(as<std::uint64_t>{}, 1, 2, 3);
  lane.apply(storage::TimeRunsPut{"s", before.runs().closed()});
  lane.load_first(1, wall);
  lane.apply(before.mark("s", marked));
  lane.load_marked(marked, times[marked - 1]);
  for (std::uint64_t i = marked + 1; i <= 3; ++i) lane.apply(record(i, "a", i), times[i - 1]);
  CHECK(lane.runs().closed().size() == 1);
  lane.apply(storage::StreamTrimmed{"s", 3});
  CHECK(lane.runs().closed().empty());
}

TEST_CASE("What was not read has the size of what was, and goes with what is trimmed", "[stream]") {
  StreamLane lane;
  lane.load_first(11, wall);
  lane.apply(storage::StreamMarked{"s", 110, 11, {}});
  lane.load_sizes({}, 50);
  CHECK(lane.bytes() == 100 * 50);
  lane.apply(storage::StreamTrimmed{"s", 61});
  CHECK(lane.bytes() == 50 * 50);
  lane.apply(storage::StreamTrimmed{"s", 111});
  CHECK(lane.bytes() == 0);
}

TEST_CASE("Stored sizes are exact without a read", "[stream]") {
  StreamLane before, lane;
  for (std::uint64_t i = 1; i <= 90; ++i) before.apply({i, i}, "a", i * i, wall);
  lane.apply(before.mark("s", 80));
  lane.load_sizes(before.sizes("s").spans, 50);
  for (std::uint64_t i = 81; i <= 99; ++i) {
    for (StreamLane* const each : {&before, &lane}) each->apply({i, i}, "a", i * i, wall);
  }
  CHECK(lane.spans().unread() == nullptr);
  CHECK(lane.bytes() == before.bytes());
}

TEST_CASE("A mark and the records behind it are as good as all records", "[stream]") {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    Rng rng{seed};
    StreamLane leader, follower;
    const std::uint64_t marked_at = 1 + rng.below(80);
    for (std::uint64_t i = 1; i <= 100; ++i) {
      const Bytes key(1, static_cast<char>('a' + rng.below(6)));
      const auto place = leader.reserve(key);
      leader.apply(record(place.offset, key, place.sequence), i);
      if (rng.chance(0.1)) {
        leader.reserve("z");
        leader.rewind();
      }
      if (i == marked_at) {
        follower.apply(leader.mark("s"));
      } else if (i > marked_at) {
        follower.apply(record(place.offset, key, place.sequence), i);
      }
    }
    REQUIRE(durable(leader) == durable(follower));
    const auto next = leader.reserve("a");
    const auto same = follower.reserve("a");
    REQUIRE((next.offset == same.offset && next.sequence == same.sequence));
  }
}

}  // namespace naru::broker::stream_lane_test
