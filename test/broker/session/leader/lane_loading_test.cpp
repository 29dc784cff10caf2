// test/broker/session/leader/lane_loading_test.cpp
//
// Goal: lanes that come from another node are what they were there, whatever they hold and however
// busy they were. Method: a simulated node with sessions, QoS 2 under way, wills, commands, streams
// and consumers; its lanes are read while it works, written into an empty store with all that was
// committed meanwhile, and read back from there.

#include "broker/session/leader/lane_loading.hpp"

#include <catch2/catch.hpp>
#include <set>

#include "storage/kv/commit_batch.hpp"
#include "storage/tables/lane_reader.hpp"
#include "storage/tables/schema.hpp"
#include "test/sim/lane_copy.hpp"
#include "test/sim/lane_load.hpp"

namespace naru::test::lane_loading_test {
namespace {

using broker::LaneId;

std::vector<LaneId> all_lanes() {
  std::vector<LaneId> lanes;
  for (LaneId lane = 0; lane < cluster::lane_count; ++lane) lanes.push_back(lane);
  return lanes;
}

// Another node's store, whose time is another.
class Taker {
 public:
  static constexpr storage::TimeShift shift{1'000'000, 1'000'000};

  void write(BytesView record) {
    auto unit = broker::unit_of(record, all_lanes(), shift);
    REQUIRE(unit);
    storage::CommitBatch batch;
    batch.add(*unit, 0);
    REQUIRE(store_.commit(batch.encode(next_number_), storage::Durability::synced).has_value());
    next_number_ += batch.entries();
  }
  std::vector<Bytes> digests() {
    storage::Horizon horizon;
    auto loaded = broker::load_lanes(store_, horizon, nullptr, 1, {all_lanes(), {}},
                                     [](WallMillis) { return StoreMillis{1}; });
    REQUIRE(loaded.has_value());
    forget_what_cannot_come_again(*loaded);
    std::vector<Bytes> digests;
    for (const broker::LoadedLane& lane : *loaded) digests.push_back(lane.state->digest());
    return digests;
  }

 private:
  // A node asks the others which that is (broker/session/leader/lane_origins.hpp).
  static void forget_what_cannot_come_again(std::vector<broker::LoadedLane>& lanes) {
    std::set<storage::Origin, broker::OriginLess> owed;
    for (const broker::LoadedLane& lane : lanes) {
      for (const auto& [id, outbox] : lane.state->outboxes()) owed.insert(outbox.origin);
    }
    for (const broker::LoadedLane& lane : lanes) {
      broker::LaneState& state = *lane.state;
      for (const broker::Seen& step : std::set{state.seen()}) {
        if (owed.contains(step.origin)) continue;
        const auto at = state.log().next();
        const storage::Origin& from = step.origin;
        broker::Effects effects;
        state.apply(
            {{state.lane(), at.term, at.index},
             storage::OriginForgotten{from.node, from.incarnation, from.shard, from.number}},
            0, nullptr, effects);
      }
    }
  }

  storage::MemKv store_;
  std::uint64_t next_number_ = 1;
};

}  // namespace

TEST_CASE("A lane is on another node what it was", "[lanes][move][laws]") {
  const auto seed = GENERATE(range(1u, 6u));
  CAPTURE(seed);
  LaneLoad load{seed, 2};
  load.start();
  load.run(400);
  const std::size_t begun = load.log().size();
  storage::Horizon horizon;  // Nothing may be left out.
  storage::LaneReader reader{load.disk(), horizon, all_lanes()};
  Taker taker;
  while (true) {
    const auto records = reader.next(5'000);
    REQUIRE(records.has_value());
    if (records->empty()) break;
    for (const Bytes& record : *records) taker.write(record);
    load.run(5);  // It works on.
  }
  load.hold();
  for (std::size_t i = begun; i < load.log().size(); ++i) taker.write(load.log()[i]);

  const ReadBack there = read_back(load.disk());
  const std::vector<Bytes> here = taker.digests();
  std::size_t filled = 0;
  for (std::size_t lane = 0; lane < here.size(); ++lane) {
    INFO("lane " << lane);
    CHECK((here[lane] == there.lanes[lane].digest()));
    filled += !here[lane].empty();
  }
  CHECK(filled > 10);
}

TEST_CASE("What is no record of a lane that comes is refused", "[lanes][move]") {
  const storage::Record record{{7, 1, 1}, storage::SessionErased{"c", 5}};
  CHECK(broker::unit_of(storage::encode_record(record), {7}, {}));
  CHECK_FALSE(broker::unit_of(storage::encode_record(record), {6, 8}, {}));
  CHECK_FALSE(broker::unit_of("nonsense", {7}, {}));
  const storage::Record empty{{7, 1, 1}, storage::Enqueued{nullptr, {}, false}};
  CHECK_FALSE(broker::unit_of(storage::encode_record(empty), {7}, {}));
}

TEST_CASE("Times go from one node's store time to another's", "[lanes][move]") {
  storage::SessionRow row;
  row.created_at = 500;
  row.changed_at = 900;
  row.will_due_at = 1'500;
  storage::Record record{{7, 1, 1}, storage::SessionPut{"c", row, 0}};
  storage::shift_times(record, {1'000, 50'000});
  const storage::SessionRow& there = std::get<storage::SessionPut>(record.body).row;
  CHECK(there.created_at == 49'500);
  CHECK(there.changed_at == 49'900);
  CHECK(there.will_due_at == 50'500);

  storage::MessageView view;
  view.topic = "t";
  using Case = std::pair<StoreMillis, StoreMillis>;
  for (const auto& [expires_at, wanted] : {Case{1'200, 250}, Case{999, 1}, Case{0, 0}}) {
    view.expires_at = expires_at;
    const auto message = storage::Message::encoded_of(storage::Message::make(view));
    record.body = storage::Enqueued{message, {}, false};
    storage::shift_times(record, {1'000, 50});
    CHECK(message_of(record)->view().expires_at == wanted);
  }
}

}  // namespace naru::test::lane_loading_test
