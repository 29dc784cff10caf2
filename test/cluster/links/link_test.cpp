// test/cluster/links/link_test.cpp
//
// Goal: what is sent on a link arrives once and in order, whatever transports break; where that
// cannot be, both sides are told. Method: a dialogue cut after every byte of each direction, with
// and without a restart there; a long run with resets from a seed.

#include "cluster/links/link.hpp"

#include <catch2/catch.hpp>

#include "storage/base/rng.hpp"
#include "test/cluster/links/link_pair.hpp"

namespace naru::cluster::link_test {
namespace {

using namespace links_test;

// Each side says what it has not yet said, as soon as it may.
void say(Side& side, const Story& lines, std::size_t& said) {
  while (said < lines.size() && side.link->send(lines[said])) ++said;
}

const Story ones = {"a1", "a2", "", "a4"}, twos = {"b1", "b2"};

// Connects, talks, is cut after so many bytes, and does `then`.
template <class Then>
void cut_after(std::size_t bytes, bool is_to_two, Then then) {
  Pair pair;
  std::size_t said_one = 0, said_two = 0;
  pair.connect();
  std::size_t left = bytes;
  while (left > 0) {
    Side& from = is_to_two ? pair.one : pair.two;
    Side& to = is_to_two ? pair.two : pair.one;
    const std::size_t there = pair.carry(from, to, left);
    left -= there;
    if (left > 0) pair.carry(to, from, endless);
    say(pair.one, ones, said_one);
    say(pair.two, twos, said_two);
    if (there == 0 && from.link->output().empty()) break;
  }
  pair.cut();
  then(pair, said_one, said_two);
}

constexpr std::size_t dialogue_bytes = 260;  // More than either side says in all.

}  // namespace

TEST_CASE("B16 A transport that breaks after any byte loses and repeats nothing", "[link]") {
  const bool is_to_two = GENERATE(true, false);
  for (std::size_t bytes = 0; bytes <= dialogue_bytes; ++bytes) {
    CAPTURE(bytes, is_to_two);
    cut_after(bytes, is_to_two, [](Pair& pair, std::size_t said_one, std::size_t said_two) {
      pair.connect();
      REQUIRE(pair.talk());
      say(pair.one, ones, said_one);
      say(pair.two, twos, said_two);
      REQUIRE(pair.talk());
      CHECK(pair.one.story == Story{"opened 1", "b1", "b2"});
      CHECK(pair.two.story == Story{"opened 1", "a1", "a2", "", "a4"});
    });
  }
}

TEST_CASE("B38 Who restarts or gives up at any byte is told apart from who was there", "[link]") {
  const bool is_to_two = GENERATE(true, false);
  const bool restarts = GENERATE(true, false);
  for (std::size_t bytes = 0; bytes <= dialogue_bytes; ++bytes) {
    CAPTURE(bytes, is_to_two, restarts);
    cut_after(bytes, is_to_two, [&](Pair& pair, std::size_t, std::size_t) {
      const bool had_stream = pair.one.has_stream();
      if (restarts) {
        pair.two = Side{settings(2, 2)};
      } else {
        pair.two.link->give_up();
        pair.two.listen();
        CHECK_FALSE(pair.two.has_stream());
        pair.two.story.clear();
      }
      pair.one.story.clear();
      pair.connect();
      REQUIRE(pair.talk());
      REQUIRE(pair.one.link->send("new a"));
      REQUIRE(pair.two.link->send("new b"));
      REQUIRE(pair.talk());
      const std::string opened = restarts ? "opened 2" : "opened 1";
      CHECK(pair.one.story ==
            (had_stream ? Story{"lost", opened, "new b"} : Story{opened, "new b"}));
      CHECK(pair.two.story == Story{"opened 1", "new a"});
    });
  }
}

TEST_CASE("A long message is cut, and its parts survive a reset", "[link]") {
  const std::size_t size =
      GENERATE(as<std::size_t>{}, frame_body_bytes, frame_body_bytes + 1, 4 * 1024 * 1024);
  Rng rng{size};
  const Bytes message = rng.bytes(size);
  const std::size_t cut_at = GENERATE(std::size_t{1}, frame_bytes, frame_bytes + 1, 100'000);
  Pair pair;
  pair.connect();
  REQUIRE(pair.talk());
  REQUIRE(pair.one.link->send(message));
  REQUIRE(pair.one.link->send("after it"));
  pair.talk(cut_at);
  pair.cut();
  pair.connect();
  REQUIRE(pair.talk());
  CHECK((pair.two.story == Story{"opened 1", message, "after it"}));
  CHECK_FALSE(pair.one.link->send(Bytes(4 * 1024 * 1024 + 1, 'x')));
}

TEST_CASE("B35 A peer that takes nothing makes send() say so, and nothing grows", "[link]") {
  Pair pair;
  pair.connect();
  REQUIRE(pair.talk());
  pair.two.link->hold(true);
  const Bytes message(100'000, 'x');
  const auto fill = [&] {
    std::size_t sent = 0;
    while (pair.one.link->send(message)) ++sent;
    return sent;
  };
  const std::size_t window = settings(1).window_bytes / 100'020;
  CHECK(fill() == window);
  CHECK(pair.one.link->output().size() < output_bytes + frame_bytes);
  REQUIRE(pair.talk());  // It acknowledges what has come, and grants nothing.
  CHECK(pair.two.story.size() == 1 + window);
  CHECK(fill() == 0);
  pair.cut();
  pair.connect();
  REQUIRE(pair.talk());
  CHECK(fill() == 0);
  pair.two.link->hold(false);
  REQUIRE(pair.talk());
  CHECK(fill() == window);
}

TEST_CASE("What is acknowledged late is acknowledged in time", "[link]") {
  Pair pair;
  pair.connect();
  REQUIRE(pair.talk());
  REQUIRE(pair.one.link->send("a"));
  REQUIRE(pair.talk());
  CHECK(pair.two.link->output().empty());
  pair.now = pair.now + ack_delay;
  CHECK(pair.two.link->next_deadline() <= pair.now);
  pair.two.link->on_time(pair.now);
  CHECK_FALSE(pair.two.link->output().empty());
}

TEST_CASE("A silent peer breaks the transport, not the stream, and the lease ends first",
          "[link]") {
  Pair pair;
  pair.two.link->lend(true);
  pair.connect();
  const auto pass = [&](Duration time) {
    for (Duration passed{0}; passed < time; passed += Millis{50}) {
      pair.now = pair.now + Millis{50};
      pair.one.link->on_time(pair.now);
      pair.two.link->on_time(pair.now);
    }
  };
  for (int i = 0; i < 100; ++i) {
    pass(Millis{50});
    REQUIRE(pair.talk());
  }
  // The last heartbeat takes a millisecond to arrive.
  pass(Millis{500});
  pair.now = pair.now + Millis{1};
  REQUIRE(pair.talk());
  CHECK_FALSE(pair.one.link->is_broken());
  const Instant leased = pair.one.link->leased_until();
  CHECK(leased > pair.now + Seconds{1});
  CHECK(leased < pair.now + Millis{1'500});
  pass(Millis{1'400});
  CHECK_FALSE(pair.one.link->is_broken());
  pass(Millis{100});
  CHECK(pair.one.link->is_broken());
  CHECK(pair.now > leased);
  CHECK(pair.one.story == Story{"opened 1"});
  CHECK(pair.one.link->next_deadline() == Instant::never());
}

TEST_CASE("No lease outlasts what the other side says of it", "[link]") {
  Pair pair;
  const bool lends = GENERATE(true, false);
  pair.two.link->lend(lends);
  pair.connect();
  REQUIRE(pair.talk());
  const auto beat = [&](Side& side) { side.link->on_time(pair.now); };
  for (int i = 0; i < 5; ++i) {
    pair.now = pair.now + Millis{100};
    beat(pair.one);
    beat(pair.two);
    REQUIRE(pair.talk());
  }
  // One stands still, goes on for a moment, in which it gets an answer, and stands still again.
  pair.now = pair.now + Millis{1'400};
  beat(pair.two);
  beat(pair.one);
  REQUIRE(pair.talk());
  pair.now = pair.now + Millis{10};
  beat(pair.two);
  REQUIRE(pair.talk());
  CHECK(pair.one.link->leased_until() <= pair.two.link->peer_leased_until());
  CHECK((pair.two.link->peer_leased_until() > pair.now + Seconds{1}) == lends);
  CHECK((pair.one.link->leased_until() > pair.now) == lends);
  pair.cut();
  CHECK(pair.two.link->peer_leased_until() == Instant{});
}

TEST_CASE("B21 A clock that steps back or ahead neither stops heartbeats nor blames the peer",
          "[link]") {
  const Duration step = GENERATE(Duration{-Seconds{5}}, Duration{Seconds{3'600}});
  Pair pair;
  pair.connect();
  REQUIRE(pair.talk());
  pair.one.link->on_time(pair.now);
  REQUIRE(pair.talk());
  pair.now = pair.now + step;
  pair.one.link->on_time(pair.now);
  pair.now = pair.now + Millis{100};
  pair.one.link->on_time(pair.now);
  CHECK_FALSE(pair.one.link->is_broken());
  CHECK_FALSE(pair.one.link->output().empty());
  CHECK(pair.one.link->next_deadline() <= pair.now + Millis{100});
}

TEST_CASE("B16 B64 A thousand resets lose, repeat and reorder nothing", "[link]") {
  Rng rng{7};
  Pair pair;
  struct Flow {
    Side& from;
    Side& to;
    Bytes wire;
    std::uint32_t sent = 0, heard = 0;
  };
  Flow flows[] = {{pair.one, pair.two, {}}, {pair.two, pair.one, {}}};
  pair.connect();
  for (int resets = 0; resets < 1'000;) {
    pair.now = pair.now + Millis{static_cast<std::int64_t>(rng.below(20))};
    for (Flow& flow : flows) {
      flow.from.link->on_time(pair.now);
      const Bytes text = std::to_string(flow.sent) + Bytes(rng.chance(0.01) ? 150'000 : 20, ' ');
      if (rng.chance(0.5) && flow.from.link->send(text)) ++flow.sent;
      flow.wire += std::exchange(flow.from.link->output(), {});
      const std::size_t some = rng.below(flow.wire.size() + 1);
      flow.to.link->receive(BytesView{flow.wire}.substr(0, some), pair.now);
      flow.wire.erase(0, some);
      flow.to.listen();
      for (const std::string& line : flow.to.story) {
        if (line != "opened 1") REQUIRE(std::stoul(line) == flow.heard++);
      }
      flow.to.story.clear();
    }
    if (!rng.chance(0.1)) continue;
    ++resets;
    pair.cut();
    for (Flow& flow : flows) flow.wire.clear();
    pair.connect();
  }
  REQUIRE(pair.talk());
  for (Flow& flow : flows) {
    CHECK(flow.sent > 2'000);
    CHECK(flow.heard + flow.to.story.size() == flow.sent);
  }
}

}  // namespace naru::cluster::link_test
