#include "broker/start/clock_keeper.hpp"

#include <catch2/catch.hpp>

#include "storage/kv/mem_kv.hpp"

namespace naru::broker::clock_keeper_test {
namespace {

constexpr WallMillis ended = 1'800'000'000'000;
constexpr StoreMillis resumed = 50'000;

// A run that has started in 1970.
struct DoubtedRun {
  LastRun last{.until = ended,
               .store_until = resumed,
               .resumes_at = resumed,
               .doubts_downtime = true,
               .clock_doubt = ClockDoubt::is_behind,
               .clock_trust = {true, {}}};
  storage::ClockRow settings{{{resumed, 1'000}}};
  ClockKeeper keeper{last, settings};
  std::size_t writes = 0;
  ClockKeeper::Shards shards{[](const ClockKeeper::Work&) {},
                             [this](const ClockKeeper::Work&) { ++writes; }};
  storage::MemKv store;

  storage::TimeRow commit_at(StoreMillis passed) {
    storage::Batch batch;
    keeper.add_time(batch, resumed + passed, 1'000 + passed);
    REQUIRE(store.commit(batch, storage::Durability::synced).has_value());
    return storage::read_time(store).value();
  }
  static ClockKeeper::Round round(std::uint64_t number) {
    return {.number = number,
            .store_now = resumed + number * 1'000,
            .wall = 1'000 + number * 1'000,
            .is_doubted = true};
  }
};

TEST_CASE_METHOD(DoubtedRun, "clock keeper: the time is stored once a second, and at a stop") {
  CHECK(commit_at(0).store == resumed);
  CHECK(commit_at(999).store == resumed);
  CHECK(commit_at(1'000).store == resumed + 1'000);
  const bool is_clean = GENERATE(false, true);
  const storage::Batch last_rows = keeper.rows_of_stop(7, is_clean, resumed + 1'001, 2'001);
  REQUIRE(store.commit(last_rows, storage::Durability::synced).has_value());
  CHECK(storage::read_time(store)->store == resumed + 1'001);
  CHECK(storage::read_stop(store)->incarnation == (is_clean ? 7u : 0u));
}

TEST_CASE_METHOD(DoubtedRun, "clock keeper: a doubt is kept only while commands are held") {
  keeper.held_commands() = 1;
  keeper.store_trust(round(1), false, {}, shards);
  CHECK(writes == 0);
  CHECK(commit_at(1'000).wall == ended + 1'000);

  keeper.held_commands() = 0;
  keeper.store_trust(round(2), true, {}, shards);  // A peer still holds some.
  CHECK(writes == 0);
  keeper.store_trust(round(3), false, {}, shards);
  keeper.store_trust(round(4), false, {}, shards);
  CHECK(writes == 1);
  CHECK(commit_at(4'000).wall == 5'000);
}

TEST_CASE_METHOD(DoubtedRun, "clock keeper: a step of the wall clock is stored with the time") {
  keeper.store_clock(round(1), shards);
  CHECK(writes == 0);
  commit_at(1'900);
  ClockKeeper::Round set = round(2);
  set.wall += 3'600'000;
  keeper.store_clock(set, shards);
  CHECK(writes == 1);
  CHECK(commit_at(2'000).store == resumed + 2'000);
}

TEST_CASE_METHOD(DoubtedRun, "clock keeper: each change of the trust is reported once") {
  using Trust = ClockKeeper::Trust;
  ClockKeeper::Round now = round(1);
  CHECK(keeper.end_doubts(now) == Trust::unchanged);
  now.is_doubted = false;
  CHECK(keeper.end_doubts(now) == Trust::confirmed);
  CHECK(keeper.end_doubts(now) == Trust::unchanged);
  now.is_synchronized = true;
  CHECK(keeper.end_doubts(now) == Trust::synchronized);
  CHECK(keeper.end_doubts(now) == Trust::unchanged);
}

}  // namespace
}  // namespace naru::broker::clock_keeper_test
