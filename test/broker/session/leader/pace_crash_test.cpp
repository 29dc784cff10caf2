// test/broker/session/leader/pace_crash_test.cpp
//
// Goal: the parts of an envelope come in their rhythm, each exactly once and in order, whenever the
// process dies, and nothing of their key overtakes them. Method: a node gets two envelopes of one
// key and dies after every number of steps; the next run goes on, and the store is read.

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include "broker/rules/stream_note.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/tables/schema.hpp"
#include "test/sim/sim_node.hpp"

namespace naru::test::pace_crash_test {
namespace {

using namespace broker;  // NOLINT: the cores are the vocabulary of this file.

constexpr Millis step_time{1};
constexpr Duration sync_time{500};
constexpr int parts = 5;
constexpr int every = 100;  // Steps; what is due is looked for every 50.

class Bench {
 public:
  Bench() { start(); }

  void append(const char* name, StreamNote note = StreamNote::paced) {
    storage::MessageView view;
    const Bytes payload = note == StreamNote::none
                              ? Bytes{R"({"e":")"} + name + R"(","k":0})"
                              : Bytes{R"({"e":")"} + name + R"(","k":[0,1,2,3,4]})";
    view.origin = {1, 1, 9, ++numbers_};
    view.qos = 1;
    view.sender = "car";
    view.topic = "t";
    view.payload = payload;
    Hop append = hop::StreamAppend{lane_,
                                   "stream",
                                   "car",
                                   static_cast<std::uint8_t>(note),
                                   text_of("rule", SplitNote{"k", every}),
                                   Carried{storage::Message::make(view)},
                                   Repeat::none,
                                   {}};
    node_->shard(lane_ % options_.shards).on_hop(append);
  }
  void step(int steps = 1) {
    for (; steps > 0; --steps) {
      now_ = now_ + step_time;
      for (std::uint16_t shard = 0; shard < options_.shards; ++shard) node_->turn(shard, now_);
      node_->step_committer(now_, sync_time);
    }
  }
  void crash(bool by_lanes) {
    node_->crash(by_lanes);
    node_.reset();
    disk_.crash();
    start();
  }
  storage::FaultKv& disk() { return disk_; }
  // What a reader sees: "a0 a1 ...".
  Bytes read() {
    Bytes seen;
    const auto at = disk_.scan(storage::Family::stream, storage::stream_key(lane_, "stream", 0),
                               storage::stream_key(lane_, "stream", ~std::uint64_t{0}));
    std::uint64_t sequence = 0;
    for (; at->valid(); at->next()) {
      storage::StreamRow row;
      REQUIRE(storage::decode_row(at->value(), row));
      CHECK(row.sequence == ++sequence);
      const auto message = storage::Message::decode(*row.message);
      const auto json = nlohmann::json::parse(message->view().payload);
      seen += json.at("e").get<Bytes>() + std::to_string(json.at("k").get<int>()) + " ";
    }
    return seen;
  }

 private:
  void start() {
    node_ = std::make_unique<SimNode>(disk_, options_, rng_.fork());
    node_->start(now_);
  }

  storage::FaultKv disk_;
  Rng rng_{7};
  SimNodeOptions options_;
  Instant now_{Seconds{1}};
  std::unique_ptr<SimNode> node_;
  const LaneId lane_ = cluster::lane_of("car");
  std::uint64_t numbers_ = 0;
};

}  // namespace

TEST_CASE("Parts of an envelope come one after another", "[stream][pace]") {
  Bench bench;
  bench.append("a");
  Bytes expected;
  for (int part = 0; part < parts; ++part) {
    bench.step(part == 0 ? 30 : every);
    expected += "a" + std::to_string(part) + " ";
    if (part + 1 < parts) CHECK(bench.read().size() <= expected.size() + 3);
    CHECK(bench.read().starts_with(expected.substr(0, 3 * static_cast<std::size_t>(part))));
  }
  bench.step(every);
  CHECK(bench.read() == expected);
}

TEST_CASE("What comes under their key lets out the others at once", "[stream][pace]") {
  Bench bench;
  bench.append("a");
  bench.step(every + 60);
  bench.append("b", StreamNote::none);
  bench.append("c");
  bench.append("d");
  bench.step(30);
  CHECK(bench.read() == "a0 a1 a2 a3 a4 b0 c0 c1 c2 c3 c4 d0 ");
  bench.step(parts * every);
  CHECK(bench.read() == "a0 a1 a2 a3 a4 b0 c0 c1 c2 c3 c4 d0 d1 d2 d3 d4 ");
}

TEST_CASE("No part is missing or there twice wherever the process dies", "[stream][pace]") {
  const int steps = GENERATE(range(0, 30), range(45, 60), range(95, 110), range(245, 260));
  const bool by_lanes = GENERATE(true, false);
  const int second_at = GENERATE(10, 250);
  CAPTURE(steps, by_lanes, second_at);
  Bench bench;
  bench.append("a");
  bench.step(25);
  REQUIRE(bench.read() == "a0 ");
  bench.step(std::min(steps, second_at));
  if (steps >= second_at) {
    bench.append("b");
    bench.step(steps - second_at);
  }
  bench.crash(by_lanes);
  const Bytes kept = bench.read();
  bench.step(2 * parts * every);
  const Bytes first = "a0 a1 a2 a3 a4 ", both = first + "b0 b1 b2 b3 b4 ";
  const Bytes seen = bench.read();
  CHECK(seen.starts_with(kept));
  CHECK(seen == (kept.find('b') == Bytes::npos ? first : both));
  if (steps >= second_at + 25) CHECK(seen == both);
}

TEST_CASE("Where the disk refuses a step it is taken again", "[stream][pace]") {
  Bench bench;
  bench.append("a");
  bench.step(25);
  bench.disk().fail_commits(Errc::no_space);
  bench.step(2 * every);
  CHECK(bench.read() == "a0 ");
  bench.disk().heal();
  bench.step(every + 30);
  CHECK(bench.read().starts_with("a0 a1 a2 "));
  bench.step(parts * every);
  CHECK(bench.read() == "a0 a1 a2 a3 a4 ");
}

}  // namespace naru::test::pace_crash_test
