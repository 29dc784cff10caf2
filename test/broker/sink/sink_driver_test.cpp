// test/broker/sink/sink_driver_test.cpp
//
// What becomes of a rejected record, depending on whether the store still has it.
#include "broker/sink/sink_driver.hpp"

#include <catch2/catch.hpp>
#include <deque>

#include "storage/kv/mem_kv.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker::sink_driver_test {

// A node with one record in one lane, and a target that answers only when the test says so.
struct Stage final : SinkHost, SinkLoop {
  struct Target final : SinkTarget {
    void send(SinkPlace, const SinkRecord&) override {}
  };

  Stage() {
    const storage::StreamRow row{
        "car", 1, 0, {}, storage::Message::encoded_of(storage::Message::make({}))};
    storage::Batch batch;
    batch.put(storage::Family::stream, record_key, storage::encode_row(row));
    REQUIRE(rows.commit(batch, storage::Durability::synced).has_value());
    driver.begin();
    run();
  }

  void expire_record() {
    storage::Batch batch;
    batch.erase(storage::Family::stream, record_key);
    REQUIRE(rows.commit(batch, storage::Durability::synced).has_value());
    lane.first = lane.end;
    run();
  }

  void run() {
    for (int round = 0; round < 10; ++round) {
      time = time + Millis{100};
      driver.beat();
      driver.on_news();
      for (; !work.empty(); work.pop_front()) work.front()();
    }
  }

  Instant now() const override { return time; }
  const storage::KvStore& store() const override { return rows; }
  RuleSnapshot rules() const override { return {}; }
  std::uint64_t erasure_serial() const override { return 0; }
  void look_at_lanes(const SinkIdentity&,
                     std::function<void(std::vector<SinkLane>)> then) override {
    then({lane});
  }
  void commit_offsets(const SinkIdentity&, std::vector<SinkPlace> offsets,
                      std::function<void(bool)> then) override {
    lane.next = offsets.at(0).offset;
    then(true);
  }
  void commit_claims(const SinkIdentity&, std::vector<SinkClaim>,
                     std::function<void(bool)>) override {}
  void bury(const SinkIdentity&, const storage::StreamRow&, std::uint64_t, const SinkCore::Bury&,
            std::function<void(Burial)> then) override {
    then(Burial::stored);
  }

  void post(std::function<void()> next) override { work.push_back(std::move(next)); }
  void post_after(Duration, std::function<void()> next) override { post(std::move(next)); }
  void wake() override {}
  std::unique_ptr<SinkTarget> make_target(SinkTargetOwner& its_owner, const SinkBatches&) override {
    owner = &its_owner;
    post([this] { owner->on_target_ready({}); });
    return std::make_unique<Target>();
  }
  std::unique_ptr<SinkTarget> make_former(SinkTargetOwner&, std::uint64_t) override { return {}; }
  void on_turn_end(Instant) override {}
  void on_beat(Instant) override {}
  void on_dead_letter(BytesView, BytesView) override { ++dead_letters; }
  void on_fence_failed(BytesView) override {}
  void on_damage(BytesView) override {}

  storage::MemKv rows;
  SinkLane lane{.lane = 3, .end = 2, .next = 1};
  const Bytes record_key = storage::stream_key(lane.lane, "s", 1);
  Instant time{Seconds{100}};
  std::deque<std::function<void()>> work;
  SinkTargetOwner* owner = nullptr;
  std::uint64_t dead_letters = 0;
  const SinkPlan plan{{"main", "s"}, "test", {}, {}, SinkRecords{std::nullopt}};
  SinkDriver driver{*this, *this, plan, Rng{1}};
};

TEST_CASE("A rejected record is a dead letter, or lost if it has expired", "[sink]") {
  const bool has_expired = GENERATE(false, true);
  Stage stage;
  if (has_expired) stage.expire_record();
  REQUIRE(stage.driver.core().counters().lost == 0);  // It is in flight.

  stage.owner->on_refused({stage.lane.lane, 1}, Refusal::invalid, "too large");
  stage.run();
  CHECK(stage.dead_letters == (has_expired ? 0 : 1));
  CHECK(stage.driver.core().counters().buried == stage.dead_letters);
  CHECK(stage.driver.core().counters().lost == (has_expired ? 1 : 0));
  CHECK(stage.lane.next == 2);
}

}  // namespace naru::broker::sink_driver_test
