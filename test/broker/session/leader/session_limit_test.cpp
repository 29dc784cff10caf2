// test/broker/session/leader/session_limit_test.cpp
//
// Goal: persistent_client_expiration ends every session that stays away for longer, also those that
// were there before it. Method: the lanes of one shard out of two with sessions as a start finds
// them, a limit that a reload sets, and store time.

#include <catch2/catch.hpp>

#include "broker/session/state/group.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "test/broker/session/half_shard.hpp"

namespace naru::broker::session_limit_test {
namespace {

constexpr StoreMillis left_at = 1'000'000;

class Bench : public test::HalfShard {
 public:
  explicit Bench(ShardSettings settings = half()) : HalfShard{std::move(settings)} {
    time(left_at);
  }

  // Away since left_at.
  void found(const Bytes& client_id, std::uint32_t expiry_s) {
    storage::SessionRow row;
    row.number = ++sessions;
    row.expiry_s = expiry_s;
    row.changed_at = left_at;
    lane_of(client_id).load_client(client_id, row);
  }
  void start() {
    core.start();
    core.end_turn();
    commit();
  }
  void limit(std::uint32_t seconds) {
    ShardSettings settings = half();
    settings.session_expiry_max_s = seconds;
    core.reload(settings);
  }
  void time(StoreMillis now) {
    core.begin_turn(Instant{Millis{static_cast<std::int64_t>(now)}}, now, now);
    core.end_turn();
    commit();
  }
  void after(std::uint32_t seconds) { time(left_at + std::uint64_t{seconds} * 1000); }
  bool has(const Bytes& client_id) { return lane_of(client_id).find_client(client_id) != nullptr; }
  LaneState& lane_of(const Bytes& client_id) {
    return core.lanes().lane(cluster::lane_of(client_id));
  }

  SessionNumber sessions = 0;
};

const Bytes car = test::client_of_shard(0, "car");

}  // namespace

TEST_CASE("A limit ends sessions that were stored without one", "[session]") {
  const std::uint32_t expiry_s = GENERATE(as<std::uint32_t>{}, never_expires, 101u);
  const bool at_start = GENERATE(true, false);
  CAPTURE(expiry_s, at_start);
  Bench bench;
  bench.found(car, expiry_s);
  if (at_start) bench.limit(100);
  bench.start();
  if (!at_start) bench.limit(100);
  bench.after(99);
  CHECK(bench.has(car));
  bench.after(100);
  CHECK_FALSE(bench.has(car));
}

TEST_CASE("A limit leaves sessions alone that end before it", "[session]") {
  Bench bench;
  bench.found(car, 50);
  bench.start();
  bench.limit(100);
  bench.after(49);
  CHECK(bench.has(car));
  bench.after(50);
  CHECK_FALSE(bench.has(car));
}

TEST_CASE("A limit that is taken back ends nothing", "[session]") {
  Bench bench;
  bench.found(car, never_expires);
  bench.limit(100);
  bench.start();
  bench.after(99);
  bench.limit(never_expires);
  bench.after(100'000);
  CHECK(bench.has(car));
  CHECK(bench.core.lanes().session_expiry(car, bench.lane_of(car).find_client(car)->row) ==
        never_expires);
}

TEST_CASE("A limit holds for a session whose client was connected when it came", "[session]") {
  Bench bench;
  bench.found(car, never_expires);
  bench.start();
  hop::Attach attach;
  attach.connection = std::uint64_t{1} << 48 | 1;
  attach.client_id = car;
  attach.expiry_s = never_expires;
  attach.receive_maximum = 10;
  bench.take(attach);
  bench.limit(100);  // While that is on its way to the disk, too.
  bench.commit();
  bench.after(1'000);
  CHECK(bench.has(car));
  bench.take(hop::Detach{attach.connection, car, false, 0, {}});
  bench.commit();
  bench.after(1'099);
  CHECK(bench.has(car));
  bench.after(1'100);
  CHECK_FALSE(bench.has(car));
}

TEST_CASE("What groups and our own bridges keep has no limit", "[session][group]") {
  const Bytes group = [] {
    Bytes filter = "$share/g/a";
    while (lane_of_group(filter) % 2 != 0) filter += 'a';
    return group_client_id(filter);
  }();
  ShardSettings settings = test::HalfShard::half();
  settings.bridge_clients = {car};
  Bench bench{settings};
  bench.start();  // Which ends groups without members.
  bench.found(car, never_expires);
  bench.found(group, never_expires);
  bench.limit(100);
  bench.after(100'000);
  CHECK(bench.has(car));
  CHECK(bench.has(group));
}

}  // namespace naru::broker::session_limit_test
