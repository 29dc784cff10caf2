// test/broker/peers/peer_traffic_test.cpp
//
// Goal: what goes between nodes keeps its order and its bounds. Method: a peer that takes so many
// messages, and shards that are behind.

#include "broker/peers/peer_traffic.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::peer_traffic_test {
namespace {

struct Bench {
  const cluster::NodeId peer{{1}};
  std::size_t room = 0;
  std::vector<Bytes> sent;
  bool is_held = false, is_given_up = false;
  cluster::LinkProgress progress;
  PeerTraffic traffic{{[this](const auto&, BytesView mail) {
                         if (room == 0) return false;
                         --room;
                         sent.emplace_back(mail);
                         return true;
                       },
                       [this](const auto&) { is_given_up = true; },
                       [this](const auto&, bool held) { is_held = held; },
                       [this](const auto&) { return progress; }}};
};

}  // namespace

TEST_CASE("What a peer has no room for follows in order", "[cluster]") {
  Bench bench;
  bench.room = 1;
  for (const char* mail : {"a", "b", "c"}) bench.traffic.send(bench.peer, mail);
  bench.room = 1;
  bench.traffic.send(bench.peer, "d");  // Not past the others.
  CHECK(bench.sent == std::vector<Bytes>{"a"});
  CHECK_FALSE(bench.traffic.go_on());
  bench.room = 10;
  CHECK(bench.traffic.go_on());
  CHECK(bench.sent == std::vector<Bytes>{"a", "b", "c", "d"});
  CHECK_FALSE(bench.traffic.waits(bench.peer));
}

TEST_CASE("What has time waits for its own last piece, and not for all else", "[cluster]") {
  Bench bench;
  bench.progress.end = PeerTraffic::under_way_little + 1;
  bench.traffic.mark(bench.peer, PeerTraffic::step - 1);
  CHECK(bench.traffic.is_near_mark(bench.peer));
  bench.traffic.mark(bench.peer, 1);
  CHECK_FALSE(bench.traffic.is_near_mark(bench.peer));
  SECTION("it arrives") { bench.progress = {1, 5'000'000}; }
  SECTION("another stream begins") { bench.traffic.lost(bench.peer); }
  CHECK(bench.traffic.is_near_mark(bench.peer));
}

TEST_CASE("A peer is slow while much is under way to it for long", "[cluster]") {
  Bench bench;
  const auto is_slow_at = [&](int millis, cluster::LinkProgress progress) {
    bench.progress = progress;
    bench.traffic.time_link(bench.peer, Instant{Millis{millis}});
    return !bench.traffic.slow().empty();
  };
  CHECK_FALSE(is_slow_at(0, {0, 100}));
  CHECK_FALSE(is_slow_at(900, {0, 100}));  // Long, but little.
  CHECK_FALSE(is_slow_at(1'000, {100, 1'000'000}));
  CHECK_FALSE(is_slow_at(1'600, {1'000'000, 2'000'000}));  // Much, but it arrives.
  CHECK_FALSE(is_slow_at(2'099, {1'500'000, 3'000'000}));
  CHECK(is_slow_at(2'100, {1'500'000, 3'000'000}));
  CHECK(is_slow_at(2'200, {2'500'000, 3'000'000}));
  SECTION("it is little") { CHECK_FALSE(is_slow_at(2'300, {2'900'000, 3'000'000})); }
  SECTION("it is fast again") { CHECK_FALSE(is_slow_at(2'300, {3'000'000, 4'000'000})); }
}

TEST_CASE("What no link can take is left out, and holds up nothing", "[cluster]") {
  Bench bench;
  bench.traffic.send(bench.peer, Bytes(PeerTraffic::longest + 1, 'x'));
  CHECK_FALSE(bench.traffic.waits(bench.peer));
  bench.room = 1;
  bench.traffic.send(bench.peer, "next");
  CHECK(bench.sent == std::vector<Bytes>{"next"});
}

TEST_CASE("A peer for whom much waits is slow until nothing does, and given up in the end",
          "[cluster]") {
  Bench bench;
  const Bytes half(PeerTraffic::waiting_much / 2, 'x');
  for (int i = 0; i < 2; ++i) bench.traffic.send(bench.peer, half);
  CHECK(bench.traffic.slow().empty());
  bench.traffic.send(bench.peer, "more");
  CHECK(bench.traffic.slow().size() == 1);
  bench.room = 2;
  bench.traffic.go_on();
  CHECK(bench.traffic.slow().size() == 1);
  bench.room = 1;
  bench.traffic.go_on();
  CHECK(bench.traffic.slow().empty());
  for (std::size_t sent = 0; sent <= PeerTraffic::waiting_most; sent += half.size()) {
    CHECK_FALSE(bench.is_given_up);
    bench.traffic.send(bench.peer, half);
  }
  CHECK(bench.is_given_up);
}

TEST_CASE("A peer that says that it is busy is slow until it says otherwise", "[cluster]") {
  Bench bench;
  bench.traffic.said(bench.peer, true);
  CHECK(bench.traffic.slow().size() == 1);
  bench.traffic.said(bench.peer, false);
  CHECK(bench.traffic.slow().empty());
  bench.traffic.said(bench.peer, true);
  bench.traffic.lost(bench.peer);
  CHECK(bench.traffic.slow().empty());
}

TEST_CASE("Who sends more than the shards get done is held, and let go when half is done",
          "[cluster]") {
  Bench bench;
  std::size_t open = 0, sent = 0;
  for (; !bench.is_held; sent += 1'000) open += bench.traffic.came(bench.peer, sent % 2, 1'000);
  CHECK(sent < PeerTraffic::open_most + 3 * PeerTraffic::step);
  bench.traffic.worked_off(bench.peer, PeerTraffic::open_most / 4);
  CHECK(bench.is_held);
  bench.traffic.worked_off(bench.peer, PeerTraffic::open_most / 2);
  CHECK_FALSE(bench.is_held);
  CHECK(open > PeerTraffic::open_most);
}

}  // namespace naru::broker::peer_traffic_test
