// test/broker/sink/source_core_test.cpp
//
// Goal: every record becomes a publish, whatever fails and whenever; the first time each comes is
// in the order of its partition; no offset is committed in front of one that is open. Method: the
// topic and the store are played; each failure is tried at each step.

#include "broker/sink/source_core.hpp"

#include <algorithm>
#include <set>

#include <catch2/catch.hpp>

namespace naru::broker::source_core_test {

namespace {

using Outcome = SourceCore::Outcome;
using State = SourceCore::State;

RecordMark record_at(std::int64_t offset) { return {offset, 1000 + offset, 0}; }

struct Stage {
  explicit Stage(std::uint64_t records_max = 4) : core({records_max}, Rng{1}) {
    core.begin(now);
    core.on_reached(true, now);
    core.on_joined({{0, SourcePosition{}}, {1, SourcePosition{}}});
  }

  // One thing: an action, a record that is read, or an outcome. False: nothing is left to do now.
  bool step() {
    core.on_reached(answers, now);
    if (const auto action = core.next(now)) {
      std::visit([this](const auto& each) { perform(each); }, *action);
      return true;
    }
    for (auto& [partition, position] : positions) {
      if (holds || !core.polls() || position == end) continue;
      const auto place = core.take(partition, record_at(position++), now);
      if (place) open.push_back(*place);
      return true;
    }
    if (open.empty()) return false;
    const SourcePlace place = open.front();
    open.pop_front();
    const bool fails = failures > 0 && place.partition == 0;
    if (fails) {
      --failures;
      has_failed = true;
    } else if (!(has_failed && place.partition == 0)) {  // What follows a failure fails as well.
      published[place.partition].push_back(place.offset);
      core.on_done(place, Outcome::published, {}, now);
      return true;
    }
    core.on_done(place, Outcome::failed, "no room", now);
    return true;
  }
  void run(Duration time = Seconds{60}) {
    for (const Instant until = now + time; now < until;) {
      if (!step()) now = now + Millis{10};
    }
  }

  void perform(const SourceCore::Seek& seek) {
    positions[seek.partition] = seek.to.offset;
    if (seek.partition == 0) has_failed = false;
  }
  void perform(const SourceCore::Commit& commit) {
    for (const auto& [partition, each] : commit.positions) {
      committed[partition] = each.offset;
      const auto& seen = published[partition];
      for (std::int64_t offset = 0; offset < each.offset; ++offset) {
        CHECK(std::ranges::count(seen, offset) > 0);
      }
    }
  }
  void perform(const SourceCore::Hold& hold) { holds = hold.on; }
  void perform(const SourceCore::Truncation&) { FAIL("the log has not changed"); }

  Instant now{Seconds{100}};
  SourceCore core;
  std::int64_t end = 20;
  std::map<std::int32_t, std::int64_t> positions{{0, 0}, {1, 0}}, committed;
  std::map<std::int32_t, std::vector<std::int64_t>> published;
  std::deque<SourcePlace> open;
  int failures = 0;
  bool holds = false, has_failed = false, answers = true;
};

std::vector<std::int64_t> first_times(const std::vector<std::int64_t>& offsets) {
  std::vector<std::int64_t> firsts;
  std::set<std::int64_t> seen;
  for (const std::int64_t each : offsets) {
    if (seen.insert(each).second) firsts.push_back(each);
  }
  return firsts;
}

// A source with partition 0, whose group has committed this offset.
struct OnePartition {
  explicit OnePartition(std::int64_t committed) {
    core.begin(now);
    SourcePosition position{committed};
    if (committed > 0) position.move_past(record_at(committed - 1));
    core.on_joined({{0, position}});
    if (committed > 0) CHECK_FALSE(core.take(0, position.last, now));
  }

  SourcePlace read(std::int64_t offset, std::int64_t log_start = 0) {
    if (core.needs_log_start(0, offset)) core.on_log_start(0, log_start);
    return core.take(0, record_at(offset), now).value();
  }
  void reach_end(std::int64_t offset, std::int64_t log_start = 0) {
    if (core.needs_log_start(0, offset)) core.on_log_start(0, log_start);
    core.on_partition_end(0, offset, now);
  }
  void publish(const SourcePlace& place) { core.on_done(place, Outcome::published, {}, now); }
  std::int64_t await_seek() {
    now = now + Seconds{1};
    return std::get<SourceCore::Seek>(core.next(now).value()).to.offset;
  }
  std::int64_t done() const { return core.done().at(0).offset; }

  Instant now{Seconds{100}};
  SourceCore core{{}, Rng{1}};
};

}  // namespace

TEST_CASE("A source publishes everything in order, whenever the store has no room", "[source]") {
  for (int at = 0; at < 80; ++at) {
    CAPTURE(at);
    Stage stage;
    for (int step = 0; step < at; ++step) {
      if (!stage.step()) stage.now = stage.now + Millis{10};
    }
    stage.failures = 1 + at % 3;
    stage.run();
    for (const std::int32_t partition : {0, 1}) {
      const auto firsts = first_times(stage.published[partition]);
      REQUIRE(firsts.size() == 20);
      CHECK(std::ranges::is_sorted(firsts));
      CHECK(stage.published[partition].size() <= 20 + 3 * 4);
    }
    CHECK(stage.committed == std::map<std::int32_t, std::int64_t>{{0, 20}, {1, 20}});
    CHECK(stage.core.state() == State::receiving);
    CHECK(stage.core.under_way() == 0);
  }
}

TEST_CASE("A source asks for no more than may be under way", "[source]") {
  Stage stage;
  while (stage.core.polls()) REQUIRE(stage.step());
  CHECK(stage.core.under_way() == 4);
  CHECK_FALSE(stage.core.next(stage.now));  // To pause is for when that lasts.
  stage.now = stage.core.next_deadline();
  stage.step();
  CHECK((stage.holds && stage.core.polls()));
  stage.run();
  CHECK_FALSE(stage.holds);
  CHECK(stage.published[0].size() == 20);
}

TEST_CASE("A source says why it stalls and since when", "[source]") {
  Stage stage;
  stage.run(Seconds{1});
  stage.end = 30;
  stage.failures = 1'000'000;
  stage.run(Seconds{30});
  CHECK(stage.core.state() == State::stalled);
  CHECK(stage.core.last_error() == "no room");
  CHECK(stage.committed.at(0) == 20);
  stage.answers = false;
  stage.run(Seconds{6});
  CHECK(stage.core.last_error() == "Kafka is unreachable");
  stage.answers = true;
  stage.failures = 0;
  stage.run();
  CHECK(stage.core.state() == State::receiving);
  CHECK(stage.committed.at(0) == 30);
}

TEST_CASE("What was under way of a partition that is taken away counts for nobody", "[source]") {
  Stage stage;
  while (stage.open.size() < 3) REQUIRE(stage.step());
  const std::deque<SourcePlace> open = stage.open;
  stage.core.on_revoked(0);
  stage.core.on_revoked(1);
  stage.core.on_joined({{0, SourcePosition{}}});
  for (const SourcePlace& each : open) {
    stage.core.on_done(each, Outcome::published, {}, stage.now);
  }
  CHECK(stage.core.done().empty());
  CHECK(stage.core.under_way() == 0);
  CHECK(stage.core.counters().published == 0);
}

TEST_CASE("A source counts only skipped offsets below the log start as lost", "[source]") {
  OnePartition source{10};
  source.publish(source.read(12));  // After compacted records.
  CHECK(source.core.counters().lost == 0);
  source.publish(source.read(22, 20));
  CHECK(source.core.counters().lost == 7);
  source.reach_end(30, 30);  // All records are deleted, and no new one follows.
  CHECK(source.core.counters().lost == 14);
  CHECK(source.done() == 30);
}

TEST_CASE("A new consumer group has lost nothing", "[source]") {
  OnePartition source{-1};
  source.publish(source.read(50, 50));
  CHECK(source.core.counters().lost == 0);
  CHECK(source.done() == 51);
}

TEST_CASE("A source that reads again counts each deleted record once", "[source]") {
  OnePartition source{0};
  const SourcePlace first = source.read(0);
  const SourcePlace second = source.read(10, 10);
  source.core.on_done(first, Outcome::failed, "no room", source.now);
  source.core.on_done(second, Outcome::failed, "no room", source.now);
  source.reach_end(11, 10);
  CHECK(source.await_seek() == 0);
  source.publish(source.read(10, 10));
  CHECK(source.core.counters().lost == 10);
}

TEST_CASE("A source commits past a transaction marker after the records before it", "[source]") {
  OnePartition source{0};
  const SourcePlace record = source.read(0);
  CHECK(source.core.lag_of(0, 2, 2) == 2);
  source.reach_end(2);
  CHECK(source.done() == 0);
  source.publish(record);
  CHECK(source.done() == 2);
  CHECK(source.core.lag_of(0, -1, 2) == 0);
  CHECK(source.core.lag_of(0, 5, 7) == 2);  // The consumer has passed an aborted transaction.
}

TEST_CASE("A source follows a partition whose offsets start again", "[source]") {
  OnePartition source{100};
  const SourcePlace pending = source.read(100);
  const RecordMark newer{0, 5000, 0};
  CHECK_FALSE(source.core.take(0, newer, source.now));
  source.publish(pending);
  CHECK(source.await_seek() == 100);
  CHECK_FALSE(source.core.take(0, newer, source.now));
  CHECK(source.await_seek() == 0);
  source.publish(source.core.take(0, newer, source.now).value());
  CHECK(std::get<SourceCore::Truncation>(source.core.next(source.now).value()).from == 101);
  CHECK(source.done() == 1);
  CHECK(source.core.counters().lost == 0);
}

TEST_CASE("A source keeps its offset if its last record was compacted away", "[source]") {
  OnePartition source{10};
  source.core.on_interrupted(0, source.now);
  CHECK(source.await_seek() == 9);
  CHECK_FALSE(source.core.take(0, record_at(12), source.now));
  CHECK(source.await_seek() == 0);
  CHECK_FALSE(source.core.take(0, record_at(4), source.now));
  source.publish(source.read(12));
  CHECK(std::holds_alternative<SourceCore::Commit>(source.core.next(source.now).value()));
  CHECK(source.done() == 13);
}

TEST_CASE("A position that is only an offset learns the newest timestamp below it", "[source]") {
  std::vector<RecordMark> log;
  for (std::int64_t offset = 0; offset <= 500; ++offset) log.push_back(record_at(offset));
  log[150].timestamp += 30'000;
  const auto find = [&log](const SourcePosition& position) {
    PositionCheck check{position};
    auto step = PositionCheck::Step::seek;
    for (int seeks = 0; step == PositionCheck::Step::seek; ++seeks) {
      REQUIRE(seeks < 3);
      const SourceStart start = check.start();
      auto record = std::ranges::find_if(log, [&start](const RecordMark& each) {
        return each.offset >= start.offset ||
               (start.timestamp && each.timestamp >= *start.timestamp);
      });
      for (step = PositionCheck::Step::skip; step == PositionCheck::Step::skip; ++record)
        step = check.on_read(record->offset, &*record, 0);
    }
    return check.result();
  };
  const SourcePosition learned = find(SourcePosition{500});
  CHECK(learned == SourcePosition{500, log[499], log[150].timestamp});
  log.erase(log.begin() + 499);  // Compaction.
  CHECK(find(learned).offset == 500);
}

TEST_CASE("Offset metadata counts only for the offset that it was written for", "[source]") {
  const SourcePosition position{10, record_at(8), 2000};
  CHECK(offset_metadata_of(position) == "naru1 10 8 1008 0 2000");
  CHECK(parse_source_position(10, offset_metadata_of(position)) == position);
  CHECK(parse_source_position(20, offset_metadata_of(position)) == SourcePosition{20});
  CHECK(parse_source_position(10, "") == SourcePosition{10});
}

TEST_CASE("A source receives only once it has joined its group", "[sink]") {
  SourceCore core{{}, Rng{1}};
  const Instant start{};
  core.begin(start);
  core.on_reached(true, start);
  CHECK(core.state() == SourceCore::State::connecting);
  core.on_reached(true, start + Seconds{60});
  CHECK(core.state() == SourceCore::State::stalled);
  core.on_joined({});
  core.on_reached(true, start + Seconds{61});
  CHECK(core.state() == SourceCore::State::receiving);
}

}  // namespace naru::broker::source_core_test
