// test/broker/session/leader/owed_queue_test.cpp
//
// Goal: QoS 2 publishes that are released faster than a turn can match them go out later, all of
// them and in their client's order, whatever becomes of its session or its lane meanwhile.
// Method: the lanes of one shard out of two, and a topic with so many routes that a turn has time
// for a few publishes. A connection of the other shard reads it.

#include <catch2/catch.hpp>

#include "broker/session/publish/publisher.hpp"
#include "test/broker/session/half_shard.hpp"

namespace naru::broker::owed_queue_test {
namespace {

using Payloads = std::vector<Bytes>;

constexpr ConnectionId far = std::uint64_t{1} << 48;
constexpr std::uint16_t burst = 50;

struct Sender {
  Bytes client_id;
  ConnectionId connection = 0;
  SessionNumber session = 0;
  LaneId lane() const { return cluster::lane_of(client_id); }
};

storage::MessageRef message(BytesView sender, BytesView payload, std::uint64_t number) {
  storage::MessageView view;
  view.origin.number = number;
  view.qos = 2;
  view.sender = sender;
  view.topic = "t";
  view.payload = payload;
  return storage::Message::make(view);
}

class Bench : public test::HalfShard {
 public:
  Bench() {
    routes.add("t", {far | 999, 0, 1, Route::Kind::connection, 0});
    for (std::uint64_t n = 0; n < limits::steps_of_turn / 5; ++n) {
      routes.add("t", {1'000 + n, 0, 0, Route::Kind::connection, 0});
    }
  }

  Sender connect(const Bytes& client_id, std::optional<storage::WillRow> will = {}) {
    hop::Attach attach;
    attach.connection = far | ++numbers_;
    attach.client_id = client_id;
    attach.clean_start = true;
    attach.expiry_s = 1000;
    attach.will = std::move(will);
    step(attach);
    commit_now();
    return {client_id, attach.connection, last<hop::Attached>().session};
  }
  hop::ReceiveResult receive(const Sender& from, std::uint16_t id, BytesView payload,
                             bool durable = false) {
    const Carried carried{message(from.client_id, payload, ++numbers_)};
    step(hop::Receive{from.lane(), from.connection, from.session, id, durable, carried});
    commit_now();
    return last<hop::Received>().result;
  }
  void release(const Sender& from, std::uint16_t id) {
    step(hop::Release{from.lane(), from.connection, from.session, id});
    commit_now();
  }
  // What is to be read of it, when all is done.
  Payloads flood(const Sender& from, BytesView padding = {}) {
    Payloads payloads;
    for (std::uint16_t id = 1; id <= burst; ++id) {
      payloads.push_back(std::to_string(id).append(padding));
      REQUIRE(receive(from, id, payloads.back()) == hop::ReceiveResult::taken);
    }
    for (std::uint16_t id = 1; id <= burst; ++id) release(from, id);
    return payloads;
  }

  // Neither of these ends a turn, so nothing that is put off goes out.
  void step(Hop hop) { core.on_hop(hop); }
  void commit_now() { core.on_committed(test::outcomes_of(core, journal, {})); }

  bool next_turn() {
    core.begin_turn(Instant{}, 1, 1);
    commit_now();
    return core.end_turn(1);
  }
  Payloads sent_in_the_end() {
    while (next_turn() || !core.output().units.empty()) {
    }
    return sent_live();
  }
  template <class Word>
  std::size_t count() {
    return static_cast<std::size_t>(std::ranges::count_if(
        core.output().hops[1], [](const Hop& hop) { return std::holds_alternative<Word>(hop); }));
  }

  const Bytes flooder = test::client_of_shard(0, "flooder");

 private:
  template <class Word>
  const Word& last() {
    return std::get<Word>(core.output().hops[1].back());
  }

  std::uint64_t numbers_ = 0;
};

}  // namespace

TEST_CASE("Releases beyond a turn go out in later ones, each before its PUBCOMP",
          "[session][turn][MQTT-4.6]") {
  Bench bench;
  const Payloads all = bench.flood(bench.connect(bench.flooder));
  CHECK(bench.core.end_turn(1));
  const std::size_t completed = bench.count<hop::Completed>();
  Payloads sent = bench.sent_live();
  CHECK(sent.size() < 10);
  CHECK(completed == sent.size());
  for (Bytes& later : bench.sent_in_the_end()) sent.push_back(std::move(later));
  CHECK(sent == all);
}

TEST_CASE("A release does not wait for the flood of another client of its lane",
          "[session][turn]") {
  Bench bench;
  Bytes neighbour = "polite";
  for (int n = 0; cluster::lane_of(neighbour) != cluster::lane_of(bench.flooder); ++n) {
    neighbour = "polite" + std::to_string(n);
  }
  const Sender polite = bench.connect(neighbour);
  bench.flood(bench.connect(bench.flooder));
  bench.receive(polite, 1, "polite");
  bench.release(polite, 1);
  CHECK(bench.next_turn());
  CHECK(std::ranges::count(bench.sent_live(), "polite") == 1);
}

TEST_CASE("What is put off has its share of a turn that clients have used up", "[session][turn]") {
  Bench bench;
  bench.flood(bench.connect(bench.flooder));
  bench.sent_live();
  bench.core.begin_turn(Instant{}, 1, 1);
  bench.core.publisher().budget().spend(2 * limits::steps_of_turn);
  bench.core.end_turn(1);
  CHECK(bench.sent_live().size() >= 5);
}

TEST_CASE("Nothing of its client overtakes what is put off", "[session][turn][MQTT-4.6]") {
  Bench bench;
  storage::WillRow will;
  will.message = storage::Message::encoded_of(message(bench.flooder, "last", 9'999));
  Sender sender = bench.connect(bench.flooder, will);
  Payloads all = bench.flood(sender);
  all.emplace_back("last");
  bench.core.begin_turn(Instant{}, 1, 1);  // There is time for it.
  SECTION("one that is stored") {
    bench.receive(sender, burst + 1, "last", true);
    bench.release(sender, burst + 1);
  }
  SECTION("its will, and the end of its session") {
    bench.step(hop::Detach{sender.connection, sender.client_id, true, 0, 0});
  }
  SECTION("one of its next session, under the same packet id") {
    bench.step(hop::Detach{sender.connection, sender.client_id, false, 0, 0});
    bench.commit_now();
    sender = bench.connect(bench.flooder);
    bench.receive(sender, burst, "last");
    bench.release(sender, burst);
  }
  CHECK(bench.sent_in_the_end() == all);
}

TEST_CASE("What is put off counts against what a session may keep", "[session][turn][limits]") {
  Bench bench;
  const Sender sender = bench.connect(bench.flooder);
  const Bytes padding(ShardSettings{}.max_waiting / (burst + 1), 'x');
  const Bytes large(10 * padding.size(), 'x');
  bench.flood(sender, padding);
  CHECK(bench.receive(sender, 1, large) == hop::ReceiveResult::unreleased);
  bench.sent_in_the_end();
  CHECK(bench.receive(sender, 1, large) == hop::ReceiveResult::taken);
}

TEST_CASE("A new session does not add to what its client has left put off",
          "[session][turn][limits]") {
  Bench bench;
  bench.flood(bench.connect(bench.flooder));
  const Sender next = bench.connect(bench.flooder);
  const std::uint64_t stored = bench.journal;
  CHECK(bench.receive(next, 1, "on disk") == hop::ReceiveResult::taken);
  CHECK(bench.journal == stored + 1);
}

TEST_CASE("What is put off does not come back to its client's next session under No Local",
          "[session][turn]") {
  Bench bench;
  bench.flood(bench.connect(bench.flooder));
  const Sender next = bench.connect(bench.flooder);
  const bool no_local = GENERATE(false, true);
  const std::uint8_t options = no_local ? 5 : 1;
  bench.routes.add("t", {next.session, 0, next.lane(), Route::Kind::session, options});
  const std::uint64_t stored = bench.journal;
  bench.sent_in_the_end();
  CHECK((bench.journal == stored) == no_local);  // Else they are in its queue.
}

TEST_CASE("A lane does not move before what it has put off is out", "[session][turn][cluster]") {
  Bench bench;
  const Sender sender = bench.connect(bench.flooder);
  bench.sent_in_the_end();
  const Payloads all = bench.flood(sender);
  LaneHandover& handover = bench.core.lanes().handover();
  handover.close({sender.lane()});
  CHECK_FALSE(handover.seal({sender.lane()}));
  for (int turns = 0; !handover.seal({sender.lane()}); ++turns) {
    REQUIRE(turns < burst);
    bench.next_turn();
  }
  CHECK(bench.sent_live() == all);
}

}  // namespace naru::broker::owed_queue_test
