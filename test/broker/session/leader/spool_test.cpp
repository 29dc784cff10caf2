// test/broker/session/leader/spool_test.cpp
//
// Goal: what a node that is away is to store is acknowledged when it is on this disk, reaches it in
// order and once when it is back, and is held up by nothing else. Method: one shard in a dialogue
// with a node that we play; its commits are answered by hand.

#include <catch2/catch.hpp>

#include "broker/mqtt/encoder.hpp"
#include "broker/session/front/front.hpp"
#include "broker/session/leader/spool.hpp"
#include "storage/tables/schema.hpp"
#include "test/broker/session/half_shard.hpp"

namespace naru::broker::spool_test {
namespace {

constexpr MemberNumber self = 1, other = 2;
constexpr LaneId far_lane = 7;
constexpr ConnectionId publisher = std::uint64_t{place_of(self, 0)} << 48 | 1;
constexpr Place there = place_of(other, 0);

// Lane 7 is at home on the other node.
ClusterView view_with(bool reached) {
  ClusterView view;
  view.member = self;
  view.shards = {0, 0, reached ? std::uint16_t{1} : std::uint16_t{0}};
  view.homes.assign(cluster::lane_count, self);
  view.leaders.assign(cluster::lane_count, place_of(self, 0));
  view.homes[far_lane] = other;
  view.leaders[far_lane] = reached ? there : nowhere;
  return view;
}

// Its stream has the key in that lane, too.
RuleSet far_rule() {
  RuleText text;
  text.name = "r";
  text.from = {"t"};
  text.stream = "s";
  for (text.key = "k"; cluster::lane_of(text.key) != far_lane;) text.key.push_back('x');
  return {make_rule(text).value()};
}

ShardSettings settings_of(std::uint64_t spool_bytes) {
  ShardSettings settings;
  settings.cluster = view_with(false);
  settings.spool_bytes = spool_bytes;
  return settings;
}

struct Bench {
  explicit Bench(std::uint64_t spool_bytes = 1u << 20)
      : core{settings_of(spool_bytes), routes, gate, rules, Rng{1}} {
    routes.add("t", {0, 0, far_lane, Route::Kind::lane, 1});
    at(Instant{});
    core.front().opened(publisher, {"10.0.0.1:5", 0});
    mqtt::Connect packet;
    packet.version = mqtt::Version::v5;
    packet.clean_start = true;
    packet.client_id = "c";
    Bytes bytes;
    mqtt::encode(packet, bytes);
    core.front().receive(publisher, bytes);
    turn();
    core.front().output(publisher)->clear();
  }
  void at(Instant now) { core.begin_turn(now, 1'000, 1'000); }
  void turn() {
    core.end_turn();
    core.on_committed(test::outcomes_of(core, journal, failure));
    core.end_turn();
  }
  void publish(BytesView payload) {
    mqtt::PublishHead head;
    head.qos = mqtt::Qos::at_least_once;
    head.packet_id = ++packet_id;
    Bytes bytes;
    encode_publish(bytes, mqtt::Version::v5, head, "t", {}, payload);
    REQUIRE(core.front().receive(publisher, bytes) == bytes.size());
  }
  // Reasons of the PUBACKs since the last look.
  std::vector<mqtt::ReasonCode> answers() {
    const Bytes bytes = std::exchange(*core.front().output(publisher), {});
    BytesView rest = bytes;
    mqtt::Frame frame;
    std::vector<mqtt::ReasonCode> reasons;
    while (mqtt::next_frame(rest, 0, frame) == mqtt::Framing::complete) {
      rest.remove_prefix(frame.size);
      mqtt::Ack ack;
      REQUIRE(decode_ack(frame, mqtt::Version::v5, ack) == mqtt::DecodeError::none);
      reasons.push_back(ack.reason);
    }
    return reasons;
  }
  void reach(bool reached) {
    core.set_cluster(view_with(reached));
    turn();
  }
  // What has gone to the other node since the last look.
  std::vector<hop::Forward> forwards() {
    std::vector<hop::Forward> list;
    for (Hop& hop : std::exchange(core.output().hops[there], {})) {
      if (auto* const one = std::get_if<hop::Forward>(&hop)) list.push_back(std::move(*one));
    }
    return list;
  }
  void answer(const hop::Forward& one, std::uint64_t failed = 0) {
    Hop word = hop::Committed{one.reply.number, failed, one.reply.publisher, there};
    core.on_hop(word);
    turn();
  }

  FilterIndex routes;
  OpenGate gate;
  RuleSet rules = far_rule();
  ShardCore core;
  std::uint64_t journal = 0;
  std::uint16_t packet_id = 0;
  std::optional<Errc> failure;
};

using Reasons = std::vector<mqtt::ReasonCode>;
constexpr auto taken = mqtt::ReasonCode::success;

std::vector<Bytes> payloads(const std::vector<hop::Forward>& list) {
  std::vector<Bytes> found;
  for (const hop::Forward& one : list) found.emplace_back(one.message.message->view().payload);
  return found;
}

}  // namespace

TEST_CASE("What was under way to a lost node waits in front of what came behind it",
          "[session][cluster][spool]") {
  Bench bench;
  bench.publish("a");
  bench.turn();
  bench.reach(true);
  const auto first = bench.forwards();
  REQUIRE(payloads(first) == std::vector<Bytes>{"a"});
  bench.publish("b");
  bench.turn();
  CHECK(payloads(bench.forwards()) == std::vector<Bytes>{"b"});
  bench.answer(first[0], 1);  // Now a waits again, and with it all that is new.
  bench.publish("c");
  bench.turn();
  CHECK(bench.forwards().empty());
  bench.reach(false);
  bench.reach(true);
  bench.at(Instant{Seconds{2}});
  bench.turn();
  CHECK(payloads(bench.forwards()) == std::vector<Bytes>{"a", "b", "c"});
}

TEST_CASE("What a node that is away is to store follows it in order", "[session][spool]") {
  Bench bench;
  bench.publish("1");
  bench.publish("2");
  bench.core.end_turn();
  CHECK(bench.answers().empty());
  CHECK(bench.core.output().units.size() == 2);
  bench.turn();
  CHECK(bench.answers() == Reasons{taken, taken});
  CHECK(bench.core.lanes().spool().size() == 2);
  CHECK(bench.forwards().empty());

  bench.reach(true);
  bench.publish("3");  // Nothing waits any more: it takes the straight way, behind them.
  bench.turn();
  const auto sent = bench.forwards();
  REQUIRE(payloads(sent) == std::vector<Bytes>{"1", "2", "3"});
  CHECK(sent[1].repeat == Repeat::in_doubt);
  CHECK(sent[2].repeat == Repeat::none);
  CHECK(sent[0].lanes == std::vector<LaneId>{far_lane});
  CHECK(bench.answers().empty());
  for (const hop::Forward& one : sent) bench.answer(one);
  CHECK(bench.answers() == Reasons{taken});
  CHECK(bench.core.lanes().spool().size() == 0);
  CHECK(bench.forwards().empty());
}

TEST_CASE("What did not arrive comes again, and what is new behind it", "[session][spool]") {
  Bench bench;
  bench.publish("1");
  bench.publish("2");
  bench.turn();
  bench.reach(true);
  const auto first = bench.forwards();
  REQUIRE(first.size() == 2);
  SECTION("the node is lost again") {
    bench.reach(false);
    bench.publish("3");
    bench.turn();
    bench.reach(true);
  }
  SECTION("it had no room") {
    bench.answer(first[0], 1);
    bench.publish("3");
    bench.answer(first[1], 2);
  }
  CHECK(bench.answers() == Reasons{taken, taken, taken});
  CHECK(bench.forwards().empty());
  bench.at(Instant{Seconds{2}});
  bench.turn();
  CHECK(payloads(bench.forwards()) == std::vector<Bytes>{"1", "2", "3"});
}

TEST_CASE("What waits survives a restart", "[session][spool]") {
  Bench bench;
  bench.publish("1");
  bench.core.end_turn();
  const auto& changes = bench.core.output().units.at(0).rows;
  Bench next;
  std::size_t rows = 0;
  changes.each([&](const storage::Batch::Change& change) {
    const auto number = ByteReader{BytesView{change.key}.substr(4)}.u64();
    auto hop = read_spooled(change.value);
    REQUIRE(hop);
    next.core.lanes().spool().load(other, number, std::move(*hop));
    ++rows;
  });
  CHECK(rows == 1);
  CHECK_FALSE(read_spooled("\x01?"));
  next.reach(true);
  CHECK(payloads(next.forwards()) == std::vector<Bytes>{"1"});
}

TEST_CASE("A full spool refuses, and a disk without room", "[session][spool]") {
  const bool full = GENERATE(true, false);
  Bench bench{full ? 300u : 1u << 20};
  bench.publish("1");
  bench.turn();
  CHECK(bench.answers() == Reasons{taken});
  if (!full) bench.core.set_room({false, false, true});
  bench.publish("2");
  bench.turn();
  CHECK(bench.answers() == Reasons{mqtt::ReasonCode::quota_exceeded});
  CHECK(bench.core.counters().refused_spool == 1);
  CHECK(bench.core.lanes().spool().size() == 1);
}

TEST_CASE("What is taken out of the spool is gone, also where the disk was full then",
          "[session][spool]") {
  Bench bench;
  bench.publish("1");
  bench.turn();
  bench.reach(true);
  const auto sent = bench.forwards();
  bench.failure = Errc::no_space;
  bench.answer(sent.at(0));
  bench.failure.reset();
  bench.at(Instant{Seconds{1}});
  bench.core.end_turn();
  REQUIRE(bench.core.output().units.size() == 1);
  std::size_t erased = 0;
  bench.core.output().units[0].rows.each(
      [&](const storage::Batch::Change& change) { erased += change.value.empty() ? 1 : 0; });
  CHECK(erased == 1);
}

TEST_CASE("All parts of a publish go again where one has no answer", "[session][spool]") {
  // Which of them was answered nobody can tell: here it was the one in the stream.
  Bench bench;
  bench.routes.add("t", {0, 0, 0, Route::Kind::rule, 2});
  bench.reach(true);
  bench.publish("1");
  bench.core.end_turn();
  const auto forwards = bench.forwards();
  REQUIRE(forwards.size() == 1);
  const ReplyTo& to = forwards[0].reply;
  Hop word = hop::Committed{to.number, 0, to.publisher, there};
  bench.core.on_hop(word);
  bench.turn();
  CHECK(bench.answers().empty());
  bench.reach(false);
  CHECK(bench.answers() == Reasons{taken});
  CHECK(bench.core.lanes().spool().size() == 2);
}

TEST_CASE("What is new for a lane that has moved waits behind what is kept for its earlier home",
          "[session][cluster][spool]") {
  Bench bench;
  bench.publish("a");
  bench.turn();
  constexpr MemberNumber third = 3;
  ClusterView view = view_with(false);  // The other is away still.
  view.shards.push_back(1);
  view.homes[far_lane] = third;
  view.leaders[far_lane] = place_of(third, 0);
  bench.core.set_cluster(view);
  bench.publish("b");
  bench.turn();
  std::vector<Bytes> went;
  for (Hop& hop : bench.core.output().hops[place_of(third, 0)]) {
    if (auto* const one = std::get_if<hop::Forward>(&hop)) {
      went.emplace_back(one->message.message->view().payload);
    }
  }
  CHECK(went == std::vector<Bytes>{"a", "b"});
}

TEST_CASE("What is new for a lane that has come here waits behind what is kept for it",
          "[session][cluster][spool]") {
  Bench bench;
  bench.publish("a");
  bench.turn();
  LaneShard& lanes = bench.core.lanes();
  storage::SessionRow row;
  row.number = 77;
  auto state = std::make_unique<LaneState>(far_lane);
  state->load_client("s", row);
  const Route session{row.number, 0, far_lane, Route::Kind::session, 1};
  lanes.handover().prepare({std::move(state), {{"t", session}}, {}});
  bench.routes.remove("t", {0, 0, far_lane, Route::Kind::lane, 1});
  std::vector<Bytes> queued;
  lanes.on_applied = [&](const storage::Record& record) {
    const auto* const enqueued = std::get_if<storage::Enqueued>(&record.body);
    if (enqueued == nullptr) return;
    queued.emplace_back(storage::Message::decode(*enqueued->message)->view().payload);
  };
  ClusterView view = view_with(false);
  view.homes[far_lane] = self;
  view.leaders[far_lane] = place_of(self, 0);
  bench.core.set_cluster(view);
  bench.publish("b");
  for (int turns = 0; turns < 10; ++turns) bench.turn();
  CHECK(queued == std::vector<Bytes>{"a", "b"});
}

}  // namespace naru::broker::spool_test
