// test/broker/session/leader/waits_for_time_test.cpp
//
// Goal: a shard says that it waits for time while it stores something that may expire or come due,
// and only then, for otherwise an idle node writes nothing. Method: one such thing is stored in the
// lanes of an empty shard, and taken away again.

#include <catch2/catch.hpp>

#include "broker/session/leader/lane_streams.hpp"
#include "test/broker/session/half_shard.hpp"

namespace naru::broker::waits_for_time_test {
namespace {

constexpr ConnectionId connection = std::uint64_t{1} << 48 | 1;

class Bench : public test::HalfShard {
 public:
  bool waits_after(Hop hop) {
    take(std::move(hop));
    commit();
    return core.lanes().waits_for_time();
  }
  bool waits_at(StoreMillis now) {
    core.begin_turn(Instant{Millis{static_cast<std::int64_t>(now)}}, now, now);
    core.end_turn();
    commit();
    return core.lanes().waits_for_time();
  }
  Carried message(StoreMillis expires_at = 0) {
    storage::MessageView view;
    view.origin.number = ++messages;
    view.expires_at = expires_at;
    view.qos = 1;
    view.sender = client;
    view.topic = "t";
    view.payload = "x";
    return Carried{storage::Message::make(view)};
  }
  hop::Attach attach(std::uint32_t expiry_s) const {
    hop::Attach hop;
    hop.connection = connection;
    hop.client_id = client;
    hop.expiry_s = expiry_s;
    hop.receive_maximum = 10;
    return hop;
  }
  hop::Detach detach() const { return {connection, client, false, 0, {}}; }

  const Bytes client = test::client_of_shard(0, "car");
  const LaneId lane = cluster::lane_of(client);
  std::uint64_t messages = 0;
};

}  // namespace

TEST_CASE("A session waits for time while its client is away, if it can expire",
          "[session][time]") {
  Bench bench;
  CHECK_FALSE(bench.waits_after(bench.attach(5)));
  CHECK(bench.waits_after(bench.detach()));
  CHECK_FALSE(bench.waits_at(6'000));

  CHECK_FALSE(bench.waits_after(bench.attach(never_expires)));
  CHECK_FALSE(bench.waits_after(bench.detach()));
}

TEST_CASE("A queued message waits for time", "[session][time]") {
  Bench bench;
  REQUIRE_FALSE(bench.waits_after(bench.attach(never_expires)));
  const SessionNumber session = bench.told<hop::Attached>().at(0).session;
  const Delivery delivery{Route::Kind::session, bench.lane, session, 1, {}};
  REQUIRE_FALSE(bench.waits_after(bench.detach()));
  CHECK(bench.waits_after(hop::PublishTo{bench.message(5'000), {delivery}, Repeat::none, {}}));
}

TEST_CASE("A delayed publish waits for time", "[session][time]") {
  Bench bench;
  CHECK(bench.waits_after(hop::PublishLater{bench.lane, 0, 0, 0, 5'000, bench.message(), {}}));
}

TEST_CASE("A retained message waits for time if it can expire", "[session][time]") {
  Bench bench;
  CHECK_FALSE(bench.waits_after(hop::RetainedPut{bench.message(), {}}));
  CHECK(bench.waits_after(hop::RetainedPut{bench.message(5'000), {}}));
  CHECK_FALSE(bench.waits_at(6'000));
}

TEST_CASE("A stream waits for time while it has records", "[session][time]") {
  Bench bench;
  CHECK(bench.waits_after(
      hop::StreamAppend{bench.lane, "s", "key", 0, "rule", bench.message(), Repeat::none, {}}));
  REQUIRE(bench.core.lanes().streams().clear("s", 1));
  CHECK_FALSE(bench.waits_at(6'000));
}

}  // namespace naru::broker::waits_for_time_test
