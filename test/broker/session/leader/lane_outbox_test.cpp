// test/broker/session/leader/lane_outbox_test.cpp
//
// Goal: what the broker owes a QoS 2 publisher is done once, in order, and told only to the
// connection that asks. Method: the lanes of one shard out of two; the connections are on the
// other shard, so that every word to them lies open in the output.

#include <catch2/catch.hpp>

#include "cluster/lanes/lane_id.hpp"
#include "test/broker/session/half_shard.hpp"

namespace naru::broker::lane_outbox_test {
namespace {

using namespace storage;  // NOLINT: the records are the vocabulary of this file.

constexpr ConnectionId first = std::uint64_t{1} << 48 | 1;
constexpr ConnectionId second = std::uint64_t{1} << 48 | 2;

MessageRef message(std::uint64_t number) {
  MessageView view;
  view.origin.number = number;
  view.qos = 2;
  view.topic = "t";
  const Bytes payload = std::to_string(number);
  view.payload = payload;
  return Message::make(view);
}

class Bench : public test::HalfShard {
 public:
  SessionNumber attach(ConnectionId connection, bool clean_start = false) {
    hop::Attach attach;
    attach.connection = connection;
    attach.client_id = publisher;
    attach.clean_start = clean_start;
    attach.expiry_s = 1000;
    attach.receive_maximum = 10;
    take(attach);
    commit();
    return told<hop::Attached>().at(0).session;
  }

  // A kept session that wants the topic with QoS 2.
  void add_subscriber() {
    const Bytes subscriber = test::client_of_shard(0, "subscriber");
    SessionRow row;
    row.number = 77;
    core.lanes().lane(cluster::lane_of(subscriber)).load_client(subscriber, row);
    routes.add("t", {77, 0, cluster::lane_of(subscriber), Route::Kind::session, 2});
  }

  const Bytes publisher = test::client_of_shard(0, "publisher");
  const LaneId lane = cluster::lane_of(publisher);
};

}  // namespace

TEST_CASE("LaneShard publishes what it owes after a start in the order of its arrival",
          "[session][MQTT-4.6]") {
  Bench bench;
  bench.add_subscriber();
  LaneState& lane = bench.core.lanes().lane(bench.lane);
  for (std::uint64_t id = 200; id > 100; --id) {
    lane.load_outbox(id, {OutboxKind::inbound, bench.publisher, 5, std::uint16_t(id), true}, id);
    lane.find_outbox(id)->message = message(id);
    lane.find_outbox(id)->origin.number = id;
  }
  bench.core.start();
  bench.core.end_turn();
  std::vector<Bytes> sent;
  for (const CommitUnit& unit : bench.core.output().units) {
    if (unit.message) sent.push_back(Bytes{Message::decode(*unit.message)->view().payload});
  }
  CHECK(sent.size() == 100);
  CHECK(std::ranges::is_sorted(sent));
}

TEST_CASE("What a turn has no time for is published later, client by client and in order",
          "[session][turn][MQTT-4.6]") {
  Bench bench;
  bench.add_subscriber();
  for (std::uint64_t n = 0; n < limits::steps_of_turn / 10; ++n) {
    bench.routes.add("t", {1'000 + n, 0, 0, Route::Kind::connection, 0});
  }
  const auto owe = [&](const Bytes& client, std::uint64_t id) {
    LaneState& lane = bench.core.lanes().lane(cluster::lane_of(client));
    lane.load_outbox(id, {OutboxKind::inbound, client, 5, std::uint16_t(id), true}, id);
    lane.find_outbox(id)->message = message(id);
    lane.find_outbox(id)->origin.number = id;
  };
  const Bytes polite = test::client_of_shard(0, "polite");
  REQUIRE(cluster::lane_of(polite) != bench.lane);
  for (std::uint64_t id = 100; id < 200; ++id) owe(bench.publisher, id);
  owe(polite, 999);
  const auto sent = [&] {
    std::vector<Bytes> payloads;
    for (const CommitUnit& unit : bench.core.output().units) {
      if (unit.message) payloads.emplace_back(Message::decode(*unit.message)->view().payload);
    }
    return payloads;
  };
  constexpr unsigned rounds = 4;  // One goes out in each, also beyond the budget.
  bench.core.start();
  CHECK(bench.core.end_turn(rounds));
  CHECK(sent().size() < 20);
  CHECK(std::ranges::count(sent(), "999") == 1);
  do {
    bench.core.begin_turn(Instant{}, 1, 1);
  } while (bench.core.end_turn(rounds));
  std::vector<Bytes> flood = sent();
  std::erase(flood, "999");
  CHECK(flood.size() == 100);
  CHECK(std::ranges::is_sorted(flood));
}

TEST_CASE("What waits behind a publish that found no room follows it at once", "[session]") {
  Bench bench;
  bench.add_subscriber();
  const SessionNumber session = bench.attach(first);
  const auto release = [&](std::uint16_t id, StoreMillis now) {
    bench.core.begin_turn(Instant{} + Millis{static_cast<std::int64_t>(now)}, now, now);
    bench.take(hop::Release{bench.lane, first, session, id});
    bench.commit();
  };
  for (std::uint16_t id = 1; id <= 2; ++id) {
    bench.take(hop::Receive{bench.lane, first, session, id, true, Carried{message(id)}});
    bench.commit();
  }
  bench.core.set_room({true, false, true});
  release(1, 100);
  bench.core.set_room({});
  release(2, 900);
  CHECK(bench.told<hop::Completed>().empty());
  bench.core.begin_turn(Instant{} + Millis{1'200}, 1'200, 1'200);  // The first is tried again.
  bench.core.end_turn();
  bench.commit();
  CHECK(bench.told<hop::Completed>().size() == 2);
}

TEST_CASE("LaneShard sends PUBCOMP only to the connection that sent PUBREL",
          "[session][MQTT-4.3.3]") {
  Bench bench;
  const SessionNumber session = bench.attach(first);
  bench.take(hop::Receive{bench.lane, first, session, 9, true, Carried{message(1)}});
  bench.commit();
  CHECK(bench.told<hop::Received>().size() == 1);
  bench.take(hop::Release{bench.lane, first, session, 9});
  bench.take(hop::Detach{first, bench.publisher, true, 0, {}});
  bench.attach(second);
  CHECK(bench.told<hop::Completed>().empty());
  bench.take(hop::Release{bench.lane, second, session, 9});
  const auto completed = bench.told<hop::Completed>();
  REQUIRE(completed.size() == 1);
  CHECK(completed[0].connection == second);
}

TEST_CASE("A QoS 2 publish that nobody has to store is the session's until it is released",
          "[session]") {
  Bench bench;
  constexpr ConnectionId listener = std::uint64_t{1} << 48 | 9;
  bench.routes.add("t", {listener, 0, 1, Route::Kind::connection, 2});
  SessionNumber session = bench.attach(first);
  bench.take(hop::Receive{bench.lane, first, session, 9, false, Carried{message(1)}});
  CHECK(bench.told<hop::Received>().size() == 1);

  SECTION("over the end of its connection, and taken once") {
    bench.take(hop::Detach{first, bench.publisher, true, 0, {}});
    bench.commit();
    CHECK(bench.attach(second) == session);
    bench.take(hop::Receive{bench.lane, second, session, 9, false, Carried{message(1)}});
    CHECK(bench.told<hop::Received>().size() == 1);
    CHECK(bench.core.counters().repeated == 1);
    bench.take(hop::Release{bench.lane, second, session, 9});
    CHECK(bench.sent_live() == std::vector<Bytes>{"1"});
    bench.take(hop::Release{bench.lane, second, session, 9});
    const auto again = bench.told<hop::Completed>();
    REQUIRE(again.size() == 1);
    CHECK_FALSE(again[0].known);
  }
  SECTION("over a takeover") {
    CHECK(bench.attach(second) == session);
    bench.take(hop::Release{bench.lane, second, session, 9});
    CHECK(bench.sent_live().size() == 1);
  }
  SECTION("and not the next session's") {
    bench.take(hop::Detach{first, bench.publisher, true, 0, 0});
    bench.commit();
    session = bench.attach(second);
    bench.take(hop::Receive{bench.lane, second, session, 9, false, Carried{message(2)}});
    CHECK(bench.core.counters().repeated == 0);
    bench.take(hop::Release{bench.lane, second, session, 9});
    CHECK(bench.sent_live() == std::vector<Bytes>{"2"});
  }
}

TEST_CASE("A QoS 2 publish that nobody has to store does not overtake a stored one",
          "[session][MQTT-4.6]") {
  Bench bench;
  const SessionNumber session = bench.attach(first);
  bench.take(hop::Receive{bench.lane, first, session, 1, true, Carried{message(1)}});
  SECTION("that is on disk") { bench.commit(); }
  SECTION("that is on its way there") {}
  bench.take(hop::Receive{bench.lane, first, session, 2, false, Carried{message(2)}});
  bench.commit();
  CHECK(bench.told<hop::Received>().size() == 2);
  bench.take(hop::Release{bench.lane, first, session, 1});
  bench.take(hop::Release{bench.lane, first, session, 2});
  CHECK(bench.told<hop::Completed>().empty());
  bench.commit();
  const auto completed = bench.told<hop::Completed>();
  REQUIRE(completed.size() == 2);
  CHECK(completed[0].packet_id == 1);
  CHECK(completed[1].packet_id == 2);
}

TEST_CASE("What a client owes from before a clean start is not overtaken", "[session][MQTT-4.6]") {
  Bench bench;
  const LaneId far = cluster::lane_of(test::client_of_shard(1, "subscriber"));
  bench.routes.add("t", {77, 0, far, Route::Kind::session, 2});
  const auto publish = [&](ConnectionId connection, SessionNumber session, std::uint64_t number,
                           bool durable) {
    bench.take(hop::Receive{bench.lane, connection, session, 1, durable, Carried{message(number)}});
    bench.commit();
    bench.take(hop::Release{bench.lane, connection, session, 1});
    bench.commit();
    return bench.told<hop::PublishTo>();
  };
  const auto refused = publish(first, bench.attach(first), 1, true);
  REQUIRE(refused.size() == 1);
  bench.take(hop::Committed{refused[0].reply.number, 1, refused[0].reply.publisher, 1});
  const bool durable = GENERATE(true, false);
  CAPTURE(durable);
  CHECK(publish(second, bench.attach(second, true), 2, durable).empty());
  bench.core.begin_turn(Instant{Seconds{2}}, 2'000, 2'000);
  bench.core.end_turn();
  const auto sent = bench.told<hop::PublishTo>();
  REQUIRE(sent.size() == 2);
  CHECK(sent[0].message.message->view().payload == "1");
  CHECK(sent[1].message.message->view().payload == "2");
}

TEST_CASE("A session has a bound for the QoS 2 publishes that nobody stores", "[session][limits]") {
  using hop::ReceiveResult;
  Bench bench;
  const SessionNumber session = bench.attach(first);
  MessageView view;
  view.qos = 2;
  view.topic = "t";
  const Bytes large(1'000'000, 'x');
  view.payload = large;
  const MessageRef message = Message::make(view);
  const auto send = [&](ConnectionId connection, std::uint16_t id) {
    bench.take(hop::Receive{bench.lane, connection, session, id, false, Carried{message}});
    const auto received = bench.told<hop::Received>();
    REQUIRE(received.size() == 1);
    return received[0].result;
  };
  for (std::uint16_t id = 1; id <= 16; ++id) CHECK(send(first, id) == ReceiveResult::taken);
  CHECK(send(first, 17) == ReceiveResult::unreleased);
  CHECK(send(first, 16) == ReceiveResult::taken);  // Once more.
  bench.take(hop::Detach{first, bench.publisher, true, 0, {}});
  bench.commit();
  bench.attach(second);
  CHECK(send(second, 17) == ReceiveResult::unreleased);
  bench.take(hop::Release{bench.lane, second, session, 1});
  CHECK(send(second, 17) == ReceiveResult::taken);
  CHECK(send(second, 18) == ReceiveResult::unreleased);
}

TEST_CASE("LaneShard takes a new QoS 2 publish under a packet id that is free again",
          "[session][MQTT-2.2.1]") {
  Bench bench;
  const SessionNumber session = bench.attach(first);
  for (std::uint64_t number = 1; number <= 3; ++number) {
    bench.take(hop::Receive{bench.lane, first, session, 9, true, Carried{message(number)}});
    bench.commit();
    CHECK(bench.told<hop::Received>().size() == 1);
    bench.take(hop::Release{bench.lane, first, session, 9});
    bench.commit();
    CHECK(bench.told<hop::Completed>().size() == 1);
  }
}

TEST_CASE("LaneShard lets a client ask again for a release that found no room",
          "[session][MQTT-4.3.3]") {
  Bench bench;
  const SessionNumber session = bench.attach(first);
  bench.take(hop::Receive{bench.lane, first, session, 9, true, Carried{message(1)}});
  bench.commit();
  bench.take(hop::Release{bench.lane, first, session, 9});
  bench.commit(Errc::no_space);
  CHECK(bench.told<hop::Evict>().size() == 1);
  bench.attach(second);
  bench.take(hop::Release{bench.lane, second, session, 9});
  bench.commit();
  CHECK(bench.told<hop::Completed>().size() == 1);
}

TEST_CASE("LaneShard sends PUBREL once a cursor that found no room has found some",
          "[session][MQTT-4.3.3]") {
  Bench bench;
  const SessionNumber session = bench.attach(first);
  hop::PublishTo publish{Carried{message(1)}, {}, Repeat::none, {1, 42, {1, 7}, 0}};
  publish.deliveries = {{Route::Kind::session, bench.lane, session, 2, {}}};
  bench.take(publish);
  bench.commit();
  const auto sent = bench.told<hop::QueueDeliver>();
  REQUIRE(sent.size() == 1);
  bench.take(
      hop::QueueAck{bench.lane, session, sent[0].epoch, sent[0].packet_id, hop::AckKind::pubrec});
  bench.commit_once(Errc::no_space);
  CHECK(bench.told<hop::QueueRelease>().empty());
  bench.core.begin_turn(Instant{Seconds{1}}, 1'000, 1'000);
  bench.core.end_turn();
  bench.commit();
  CHECK(bench.told<hop::QueueRelease>().size() == 1);
}

TEST_CASE("LaneShard takes no new message for a session while the disk has no room for it",
          "[session]") {
  Bench bench;
  const SessionNumber session = bench.attach(first);
  bench.core.set_room({true, false, true});
  hop::PublishTo publish{Carried{message(1)}, {}, Repeat::none, {1, 42, {1, 7}, 0}};
  publish.deliveries = {{Route::Kind::session, bench.lane, session, 2, {}}};
  bench.take(publish);
  const auto refused = bench.told<hop::Committed>();
  REQUIRE(refused.size() == 1);
  CHECK(refused[0].failure == 1);
  CHECK((refused[0].publisher == PublisherId{1, 7}));
  CHECK(bench.core.counters().refused_disk_full == 1);

  // What its publisher sent before it heard of that would overtake it; others may.
  bench.core.set_room({});
  bench.take(publish);
  const auto behind = bench.told<hop::Committed>();
  REQUIRE(behind.size() == 1);
  CHECK(behind[0].failure == 2);
  publish.reply.publisher = {2, 7};  // Numbers of sessions are of their lane.
  bench.take(publish);
  bench.commit();
  const auto beside = bench.told<hop::Committed>();
  REQUIRE(beside.size() == 1);
  CHECK(beside[0].failure == 0);

  publish.reply.publisher = {1, 7};
  publish.reply.heard = 2;
  bench.take(publish);
  bench.commit();
  const auto taken = bench.told<hop::Committed>();
  REQUIRE(taken.size() == 1);
  CHECK(taken[0].failure == 0);
}

}  // namespace naru::broker::lane_outbox_test
