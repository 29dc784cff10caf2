// test/broker/session/leader/queue_expiry_test.cpp
//
// Goal: expired messages leave the front of an offline session's queue, and nothing else does.
// Method: the lanes of one shard with a session as a start finds it, and store time.

#include <catch2/catch.hpp>

#include "test/broker/session/half_shard.hpp"

namespace naru::broker::queue_expiry_test {
namespace {

constexpr StoreMillis due = 100'500, period = 6'000;

class Bench : public test::HalfShard {
 public:
  explicit Bench(bool is_on = true) {
    ShardSettings settings = half();
    if (is_on) settings.default_expiries = {{"#", 60}};
    core.reload(settings);
    storage::SessionRow row;
    row.number = 1;
    row.expiry_s = never_expires;
    lane.load_client(client_id, row);
  }

  SessionQueue& queue() { return lane.find_session(1)->queue; }
  void add(StoreMillis expires_at, std::uint8_t qos = 1) {
    storage::MessageView view;
    view.expires_at = expires_at;
    QueueEntry entry;
    entry.options = qos;
    entry.note_lifetime(view);
    queue().enqueue(queue().last() + 1, entry, {});
  }
  // Returns how many messages are left.
  std::size_t sweep_at(StoreMillis now) {
    core.begin_turn(Instant{Millis{static_cast<std::int64_t>(now)}}, now, now);
    core.end_turn();
    commit();
    return queue().stored();
  }

  const Bytes client_id = test::client_of_shard(0, "car");
  LaneState& lane = core.lanes().lane(cluster::lane_of(client_id));
};

}  // namespace

TEST_CASE("Expired messages leave a queue up to the first that has not expired", "[session]") {
  Bench bench;
  for (const StoreMillis at : {due, due, due + 2 * period, StoreMillis{0}, due}) bench.add(at);
  CHECK(bench.sweep_at(due - 1) == 5);
  CHECK(bench.sweep_at(due + period) == 3);
  CHECK(bench.sweep_at(due + 3 * period) == 2);
  CHECK(bench.core.counters().dropped_expired == 3);
  CHECK_FALSE(bench.queue().cursor_dirty());
}

TEST_CASE("Without a default expiry no queue is swept", "[session]") {
  Bench bench{false};
  bench.add(due);
  CHECK(bench.sweep_at(due + period) == 1);
}

TEST_CASE("Of the expired messages that were sent, only those with QoS 2 stay", "[session]") {
  Bench bench;
  bench.add(due, 1);
  bench.add(due, 2);
  bench.queue().may_have_sent(2);
  CHECK(bench.sweep_at(due + period) == 1);
  CHECK(bench.queue().is_open(2));
}

TEST_CASE("A long queue expires over several sweeps", "[session]") {
  Bench bench;
  for (int i = 0; i < 20'000; ++i) bench.add(due);
  CHECK(bench.sweep_at(due + period) != 0);
  CHECK(bench.sweep_at(due + 2 * period) == 0);
}

}  // namespace naru::broker::queue_expiry_test
