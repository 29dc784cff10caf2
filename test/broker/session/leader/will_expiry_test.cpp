// test/broker/session/leader/will_expiry_test.cpp
//
// Goal: a will expires as a publish does, its interval counted from when it is published. Method: a
// client of MQTT 5 leaves a will and is lost; the message that the broker then owes is looked at.

#include "broker/session/front/front.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "test/broker/session/front_dialogue.hpp"

namespace naru::broker::will_expiry_test {
namespace {

using namespace dialogue;  // NOLINT: what it is for.

constexpr StoreMillis published_at = 5'000;

class Bench : public Shard {
 public:
  Bench() { gate.admission = {Verdict::admitted}; }

  void connect(std::optional<std::uint32_t> expiry) {
    mqtt::Connect packet;
    packet.client_id = "car1";
    packet.will = mqtt::Will{.topic = "gone", .payload = "x", .expiry = expiry};
    Bytes bytes;
    mqtt::encode(packet, bytes);
    hear(bytes);
    commit();
    REQUIRE(said_one(PacketType::connack).reason == ReasonCode::success);
  }
  void lose() {
    core.begin_turn(now, published_at, published_at);
    core.front().closed(id);
    core.end_turn();
  }
  void commit() {
    while (!core.output().units.empty()) {
      std::vector<storage::CommitOutcome> outcomes;
      for (const storage::CommitUnit& unit : std::exchange(core.output().units, {})) {
        outcomes.push_back({unit.ticket, unit.message ? ++journal : 0, {}});
      }
      core.on_committed(outcomes);
      core.end_turn();
    }
  }
  // What the units on their way hold.
  storage::MessageRef message() {
    for (const storage::CommitUnit& unit : core.output().units) {
      if (unit.message) return storage::Message::decode(*unit.message);
    }
    return nullptr;
  }

  std::uint64_t journal = 0;
};

}  // namespace

TEST_CASE("A will expires after its interval, at once after none of it",
          "[session][will][MQTT-3.3.2-5]") {
  Bench bench;
  const auto expiry =
      GENERATE(std::optional<std::uint32_t>{}, std::optional{0u}, std::optional{9u});
  CAPTURE(expiry.value_or(77));
  bench.connect(expiry);
  bench.lose();
  const storage::MessageRef will = bench.message();
  REQUIRE(will);
  CHECK(will->view().expires_at == (expiry ? published_at + *expiry * 1'000 : 0));
  CHECK(will->expired(published_at) == (expiry == 0u));
}

}  // namespace naru::broker::will_expiry_test
