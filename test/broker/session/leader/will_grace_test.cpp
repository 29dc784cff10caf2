// test/broker/session/leader/will_grace_test.cpp
//
// Goal: a will waits ten seconds for a client whose node has stopped, and is published once if it
// does not come back. Method: the lanes of one shard with a
// client that was connected when the last run ended; time goes on by hand, and the record by which
// the broker owes the will is looked for.

#include <catch2/catch.hpp>

#include "cluster/lanes/lane_id.hpp"
#include "test/broker/session/half_shard.hpp"

namespace naru::broker::will_grace_test {
namespace {

using namespace storage;  // NOLINT: the records are the vocabulary of this file.

constexpr StoreMillis started_at = 1'000;
constexpr ConnectionId connection = std::uint64_t{1} << 48 | 1;

struct Bench : test::HalfShard {
  explicit Bench(std::uint32_t expiry_s) {
    core.lanes().on_applied = [this](const Record& record) {
      const auto* const put = std::get_if<OutboxPut>(&record.body);
      if (put != nullptr && put->row.kind == OutboxKind::will) ++wills;
    };
    SessionRow row;
    row.number = expiry_s == 0 ? 0 : 77;
    row.expiry_s = expiry_s;
    row.connected = true;
    row.identity = "alice";
    row.epoch = 1;
    MessageView will;
    will.topic = "gone";
    will.qos = 1;
    row.will = WillRow{Message::encoded_of(Message::make(will)), 0, 0};
    core.begin_turn(Instant{}, started_at, started_at);
    core.lanes().lane(lane).load_client(client_id, row);
    core.start();
    core.end_turn();
    commit();
  }
  void pass(StoreMillis since_start) {
    core.begin_turn(Instant{Millis{since_start}}, started_at + since_start, 0);
    core.end_turn();
    commit();
  }
  void come_back(const Bytes& identity) {
    hop::Attach attach;
    attach.connection = connection;
    attach.client_id = client_id;
    attach.identity = identity;
    attach.clean_start = true;
    take(attach);
    commit();
  }

  const Bytes client_id = test::client_of_shard(0, "car");
  const LaneId lane = cluster::lane_of(client_id);
  int wills = 0;
};

}  // namespace

TEST_CASE("A will waits for a client whose node has stopped", "[session][will]") {
  const auto expiry_s = GENERATE(std::uint32_t{0}, 1'000);
  CAPTURE(expiry_s);
  Bench bench{expiry_s};
  bench.pass(9'900);
  CHECK(bench.wills == 0);
  SECTION("and is published when it does not come") {
    bench.pass(10'100);
    CHECK(bench.wills == 1);
    bench.come_back("alice");
    CHECK(bench.wills == 1);
  }
  SECTION("and is over when it does") {
    bench.come_back("alice");
    bench.pass(60'000);
    CHECK(bench.wills == 0);
  }
}

TEST_CASE("Nobody else calls off a will", "[session][will]") {
  Bench bench{0};
  bench.pass(5'000);
  bench.come_back("mallory");
  CHECK(bench.wills == 1);
}

}  // namespace naru::broker::will_grace_test
