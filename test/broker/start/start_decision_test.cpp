#include "broker/start/start_decision.hpp"

#include <catch2/catch.hpp>

#include "storage/kv/mem_kv.hpp"

namespace naru::broker::start_decision_test {
namespace {

constexpr WallMillis hour = 3'600'000, ended = 1'800'000'000'000;
constexpr StoreMillis stored = 5 * hour;

// The seventh run has ended an hour after its start, with a clock that NTP had never set.
StoredRuns seven_runs() {
  return {.node = {1, format_version_max, 8, false},
          .stop = {},
          .time = {stored, ended},
          .clock = {{{stored - hour, ended - hour}}},
          .trust = {}};
}

StartDecision start_at(WallMillis wall, bool is_synchronized, StoredRuns runs = seven_runs(),
                       StartOptions options = {}) {
  return decide_start({}, {wall, is_synchronized}, options, std::move(runs));
}

StartDecision start_with(const StoreMarks& marks, WallMillis wall = ended) {
  return decide_start(marks, {wall, true}, {}, seven_runs());
}

TEST_CASE("start: a new store begins at store time 0 and doubts no clock") {
  storage::MemKv store;
  const StartDecision start = start_at(ended, false, read_stored_runs(store, 42).value());
  CHECK(start.last_run.resumes_at == 0);
  CHECK(start.last_run.downtime == 0);
  CHECK_FALSE(start.last_run.doubts_clock());
  REQUIRE(store.commit(start.first_rows, storage::Durability::synced).has_value());
  const StoredRuns next = read_stored_runs(store, 43).value();
  CHECK(next.node.node == 42);
  CHECK(next.node.incarnation == 2);
  CHECK(next.clock == start.clock);
}

TEST_CASE("start: only the stop of the very last run counts") {
  StoredRuns runs = seven_runs();
  runs.stop.incarnation = GENERATE(0u, 6u, 7u);
  CHECK(start_at(ended, true, runs).last_run.was_stopped == (runs.stop.incarnation == 7));
}

TEST_CASE("start: the marks decide the kind of rollback") {
  CHECK(start_with({}).last_run.rollback == Rollback::none);
  CHECK(start_with({.has_deferred_writes = true}).last_run.rollback == Rollback::deferred_writes);
  CHECK(start_with({.has_deferred_writes = true}).node.incarnation == 8);
  for (const StoreMarks& marks :
       {StoreMarks{.has_unsynced_writes = true},
        StoreMarks{.has_unsynced_writes = true, .has_deferred_writes = true}}) {
    CHECK(start_with(marks).last_run.rollback == Rollback::unsynced_writes);
    CHECK(start_with(marks).node.incarnation == 8);
  }
  for (const StoreMarks& marks :
       {StoreMarks{.is_restored = true, .has_deferred_writes = true},
        StoreMarks{.has_torn_tail = true}, StoreMarks{.has_lost_writes = true}}) {
    CHECK(start_with(marks).last_run.rollback == Rollback::anything);
    CHECK(start_with(marks).last_run.is_restored == marks.is_restored);
    CHECK(start_with(marks).node.incarnation == 1'008);
  }
  CHECK_FALSE(start_with({.is_restored = true, .has_torn_tail = true}).last_run.is_restored);
}

TEST_CASE("start: refused writes count up to the start at most") {
  CHECK(start_with({}).last_run.refused_until == 0);
  CHECK(start_with({.refused_until = ended - 1}).last_run.refused_until == ended - 1);
  CHECK(start_with({.refused_until = ended + hour}).last_run.refused_until == ended);
  CHECK(start_with({.refused_until = ended}).last_run.rollback == Rollback::none);
}

TEST_CASE("start: a later restore of one backup gets a higher incarnation") {
  const StoreMarks restored{.is_restored = true};
  CHECK(start_with(restored, ended + 25 * hour).node.incarnation >
        start_with(restored, ended + 24 * hour).node.incarnation + 50);
}

TEST_CASE("start: the downtime counts as the option says") {
  const auto counted = [](DowntimeCounts counts, bool is_synchronized, bool has_replicas = false) {
    const StartOptions options{counts, has_replicas, {}};
    return start_at(ended + hour, is_synchronized, seven_runs(), options).last_run.resumes_at -
           stored;
  };
  CHECK(counted(DowntimeCounts::automatic, true) == hour);
  CHECK(counted(DowntimeCounts::automatic, false) == 0);
  CHECK(counted(DowntimeCounts::always, false) == hour);
  CHECK(counted(DowntimeCounts::always, false, true) == 0);
  CHECK(counted(DowntimeCounts::always, true, true) == hour);
  CHECK(counted(DowntimeCounts::never, true) == 0);
  CHECK(start_at(ended - hour, true).last_run.resumes_at == stored);
}

TEST_CASE("start: a clock is doubted if it is behind, or has lost its synchronization") {
  CHECK(start_at(ended - 2'000, false).last_run.clock_doubt == ClockDoubt::none);
  CHECK(start_at(ended - hour, true).last_run.clock_doubt == ClockDoubt::none);
  const LastRun behind = start_at(ended - 2'001, false).last_run;
  CHECK(behind.clock_doubt == ClockDoubt::is_behind);
  CHECK(trust_in_clock(behind, false, false) == ClockTrust::doubted);
  CHECK(trust_in_clock(behind, false, true) == ClockTrust::unknown);
  CHECK(trust_in_clock(behind, true, false) == ClockTrust::synchronized);
  StoredRuns runs = seven_runs();
  runs.trust.expects_sync = true;
  CHECK(start_at(ended + hour, false, runs).last_run.clock_doubt == ClockDoubt::lost_sync);
  const StartOptions always{DowntimeCounts::always, false, {}};
  CHECK_FALSE(start_at(ended - hour, false, runs, always).last_run.doubts_clock());
}

TEST_CASE("start: a doubt is stored, also in a store of a format that lacked its row") {
  StoredRuns runs = seven_runs();
  runs.node.format =
      GENERATE(std::uint32_t{base_format_version}, std::uint32_t{format_version_max});
  storage::MemKv store;
  const StartDecision start = start_at(ended - hour, false, runs);
  REQUIRE(store.commit(start.first_rows, storage::Durability::synced).has_value());
  CHECK(storage::read_clock_trust(store)->expects_sync);
}

TEST_CASE("start: the time since a run in 1970 is no downtime, even if it was the first") {
  StoredRuns runs = seven_runs();
  runs.time.wall = hour;
  runs.clock.settings = {{stored - hour, 0}};
  runs.trust.expects_sync = GENERATE(false, true);
  CHECK(start_at(ended, true, runs).last_run.resumes_at == stored);
}

TEST_CASE("start: the time since a run whose clock had fallen back is no downtime") {
  StoredRuns runs = seven_runs();
  runs.clock.settings.push_back({stored - 1'000, 1'000});
  runs.time.wall = 2'000;
  const LastRun last = start_at(ended + hour, true, runs).last_run;
  CHECK(last.resumes_at == stored);
  CHECK(last.doubts_downtime);
  CHECK_FALSE(last.doubts_clock());

  storage::MemKv store;  // A synchronized run counts even if it has written only its first rows.
  const StartDecision start = start_at(ended + hour, true, runs);
  REQUIRE(store.commit(start.first_rows, storage::Durability::synced).has_value());
  const StoredRuns next = read_stored_runs(store, 1).value();
  CHECK(start_at(ended + 3 * hour, true, next).last_run.resumes_at == stored + 2 * hour);

  runs.trust.expects_sync = true;  // So NTP has set that clock back.
  CHECK(start_at(2'000 + hour, true, runs).last_run.resumes_at == stored + hour);
}

}  // namespace
}  // namespace naru::broker::start_decision_test
