// test/broker/session/context/telemetry_beat_test.cpp
//
// Goal: only the telemetry of many publishers waits, and only until the next beat.
// Method: appends for another node are offered in virtual time.

#include "broker/session/context/telemetry_beat.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::telemetry_beat_test {

struct BeatRig {
  // Each of the cars takes its turn, for a second.
  explicit BeatRig(WallMillis cars, WallMillis every = 2) {
    settings.beat_ms = 10;
    hops.begin(1, 1);
    for (WallMillis at = 1'000; at < 2'000; at += every)
      sent_at(at, "car" + std::to_string(at / every % cars));
  }

  // Returns the number of hops that leave in that turn.
  std::size_t sent_at(WallMillis at, BytesView sender = {}) {
    beat.begin_turn({Millis{static_cast<Millis::rep>(at)}}, at);
    storage::MessageView view;
    view.origin.number = at;
    view.qos = 1;
    view.sender = sender;
    if (!sender.empty())
      hops[peer].emplace_back(hop::StreamAppend{
          0, "s", "k", 0, "rule", storage::Message::make(view), Repeat::none, {}});
    return beat.take_hops(hops)[peer].size();
  }

  Place peer = place_of(2, 0);
  ShardSettings settings;
  HopBatches hops;
  TelemetryBeat beat{settings};
};

TEST_CASE("a fleet's telemetry waits", "[beat]") {
  BeatRig rig{500};
  CHECK(rig.sent_at(2'002, "a") == 0);
  CHECK(rig.sent_at(2'004, "b") == 0);
  CHECK(rig.beat.deadline() == Instant{Millis{2'010}});
  SECTION("until the beat") { CHECK(rig.sent_at(2'010) == 2); }
  SECTION("until a client publishes again") { CHECK(rig.sent_at(2'005, "a") == 3); }
  SECTION("until any other hop must go") {
    rig.hops[rig.peer].emplace_back(hop::Refused{1});
    CHECK(rig.sent_at(2'005) == 3);
  }
  CHECK(rig.beat.deadline() == Instant::never());
}

TEST_CASE("a long beat does not keep a report from its guards", "[beat]") {
  BeatRig rig{500};
  rig.settings.beat_ms = 1'000;
  CHECK(rig.sent_at(2'002, "a") == 0);
  CHECK(rig.sent_at(2'020) == 1);
}

TEST_CASE("a client that waits for each PUBACK leaves a long beat", "[beat]") {
  BeatRig rig{500};
  rig.settings.cluster.is_replicated = true;
  rig.settings.beat_ms = 200;
  CHECK(rig.sent_at(2'002, "a") == 0);
  CHECK(rig.sent_at(2'020) == 1);
  CHECK(rig.sent_at(2'210, "a") == 1);
}

TEST_CASE("nothing waits for few publishers, at a low rate or after a pause", "[beat]") {
  CHECK(BeatRig{3}.sent_at(2'002, "a") == 1);
  CHECK(BeatRig{500, 50}.sent_at(2'002, "a") == 1);
  CHECK(BeatRig{500}.sent_at(3'502, "a") == 1);
}

}  // namespace naru::broker::telemetry_beat_test
