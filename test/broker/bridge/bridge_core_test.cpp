// test/broker/bridge/bridge_core_test.cpp
//
// Goal: the states of a bridge lead where its header says. Method: both brokers are played by the
// test, in packets and in time.

#include "broker/bridge/bridge_core.hpp"

#include <catch2/catch.hpp>

#include "test/broker/bridge/bridge_stage.hpp"

namespace naru::broker::bridge_core_test {

TEST_CASE("A bridge prepares its session before it calls the remote broker", "[bridge]") {
  Stage stage{settings_with({"a out 1", "b in 1"})};
  stage.core.start(stage.now);
  CHECK(stage.core.wished(Side::local) != 0);
  CHECK(stage.core.wished(Side::remote) == 0);
  stage.core.on_open(Side::local, stage.now);
  CHECK(stage.said(Side::local) == Types{PacketType::connect});
  stage.connack(Side::local, false);
  CHECK(stage.said(Side::local) == Types{PacketType::subscribe});
  CHECK_FALSE(stage.core.is_prepared());
  stage.suback(Side::local, 1);
  CHECK(stage.core.is_prepared());
  CHECK(stage.said(Side::local) == Types{PacketType::disconnect});
  CHECK(stage.core.wished(Side::local) == 0);
  CHECK(stage.core.wished(Side::remote) != 0);
}

TEST_CASE("A bridge gives up what earlier configurations asked for", "[bridge]") {
  BridgeSettings settings = settings_with({"a out 1", "b in 1"});
  settings.kept_filters = {"a", "gone"};
  settings.former_remote_filters = {"b", "left"};
  Stage stage{settings};
  stage.core.start(stage.now);
  stage.core.on_open(Side::local, stage.now);
  stage.said(Side::local);
  stage.connack(Side::local, true);
  CHECK(stage.said(Side::local) == Types{PacketType::subscribe, PacketType::unsubscribe});
  stage.suback(Side::local, 1);
  CHECK_FALSE(stage.core.is_prepared());
  stage.unsuback(Side::local);
  CHECK(stage.core.is_prepared());
  const bool kept = GENERATE(false, true);
  stage.core.on_open(Side::remote, stage.now);
  stage.said(Side::remote);
  stage.connack(Side::remote, kept);
  // `a`, which might have led the other way, and `left`.
  const Types fresh{PacketType::subscribe};
  const Types known{PacketType::subscribe, PacketType::unsubscribe, PacketType::unsubscribe};
  CHECK(stage.said(Side::remote) == (kept ? known : fresh));
}

TEST_CASE("What is retained goes out on each connection, behind what has waited", "[bridge]") {
  BridgeSettings settings = settings_with({"a out 1", "b both 1", "c both 1", "d both 0"});
  settings.kept_filters = {"a", "b"};
  Stage stage{settings};
  // How it wants what is retained, as SUBSCRIBE has it.
  const auto handlings = [&] {
    std::vector<int> found;
    BytesView rest = stage.core.output(Side::local);
    mqtt::Frame frame;
    while (mqtt::next_frame(rest, 0, frame) == mqtt::Framing::complete) {
      const BytesView packet = rest.substr(0, frame.size);
      if (mqtt::type_of(frame) == PacketType::subscribe) found.push_back(packet.back() >> 4);
      rest.remove_prefix(frame.size);
    }
    stage.core.output(Side::local).clear();
    return found;
  };
  const auto connect = [&](bool known_there) {
    if (stage.core.state() == State::resting) {
      stage.now = stage.core.next_deadline();
      stage.core.on_time(stage.now);
    }
    stage.core.on_open(Side::remote, stage.now);
    stage.connack(Side::remote, known_there);
    stage.core.on_open(Side::local, stage.now);
    stage.connack(Side::local, true);
    CHECK(handlings().empty());
    CHECK(stage.core.wants_look());
  };
  stage.core.start(stage.now);
  stage.core.on_open(Side::local, stage.now);
  stage.connack(Side::local, true);
  CHECK(handlings() == std::vector{2, 2, 2, 2});
  stage.suback(Side::local, 4);
  connect(true);
  stage.core.on_queue({3, 5}, stage.now);
  CHECK(handlings().empty());
  CHECK(stage.core.is_up());
  stage.now = stage.core.next_deadline();
  stage.core.on_time(stage.now);
  REQUIRE(stage.core.wants_look());
  stage.core.on_queue({5, 9}, stage.now);
  CHECK(handlings() == std::vector{0, 2, 0, 0});  // `c` is new.
  stage.suback(Side::local, 4);
  stage.core.on_lost(Side::remote, "closed", stage.now);
  const bool known_there = GENERATE(false, true);
  connect(known_there);
  CHECK_FALSE(stage.core.is_up());
  stage.core.on_queue({9, 9}, stage.now);
  CHECK(handlings() == (known_there ? std::vector{0, 2, 2, 0} : std::vector{0, 0, 0, 0}));
  stage.suback(Side::local, 4);
  CHECK(stage.core.is_up());
}

TEST_CASE("A hello that is not understood is said in another way, at once", "[bridge]") {
  BridgeSettings settings = settings_with({"a out"});
  settings.greetings = {{Version::v5, false}, {Version::v3_1_1, true}, {Version::v3_1_1, false}};
  Stage stage{settings};
  stage.core.start(stage.now);
  stage.core.on_open(Side::local, stage.now);
  stage.connack(Side::local, false);
  stage.suback(Side::local, 1);
  const auto level = [&] {
    const Bytes& hello = stage.core.output(Side::remote);
    return static_cast<std::uint8_t>(hello.at(8));
  };
  stage.core.on_open(Side::remote, stage.now);
  CHECK(level() == 5);
  stage.give(Side::remote, Bytes{"\x20\x02\x00\x01", 4});  // 3.1.1: unacceptable version.
  CHECK(stage.core.state() == State::dialing);
  stage.core.on_open(Side::remote, stage.now);
  CHECK(level() == 0x84);
  stage.give(Side::remote, Bytes{"\x20\x02\x00\x01", 4});
  CHECK(stage.core.state() == State::dialing);
  stage.core.on_open(Side::remote, stage.now);
  CHECK(level() == 4);
  stage.give(Side::remote, Bytes{"\x20\x02\x00\x01", 4});
  CHECK(stage.core.state() == State::resting);
  stage.now = stage.core.next_deadline();
  stage.core.on_time(stage.now);
  stage.core.on_open(Side::remote, stage.now);
  CHECK(level() == 5);
}

TEST_CASE("A broker that merely closes is called with MQTT 5 again", "[bridge]") {
  BridgeSettings settings = settings_with({"a out"});
  settings.greetings = {{Version::v5, false}, {Version::v3_1_1, true}};
  Stage stage{settings};
  stage.core.start(stage.now);
  stage.core.on_open(Side::local, stage.now);
  stage.connack(Side::local, false);
  stage.suback(Side::local, 1);
  const auto level_of_next = [&] {
    if (stage.core.state() == State::resting) {
      stage.now = stage.core.next_deadline();
      stage.core.on_time(stage.now);
    }
    stage.core.on_open(Side::remote, stage.now);
    const auto level = static_cast<std::uint8_t>(stage.core.output(Side::remote).at(8));
    stage.said(Side::remote);
    return level;
  };
  const auto close = [&] { stage.core.on_lost(Side::remote, "closed", stage.now); };

  SECTION("Where MQTT 5 was understood once, closing never says the contrary") {
    CHECK(level_of_next() == 5);
    close();
    CHECK(level_of_next() == 5);
    stage.connack(Side::remote, false);
    for (int i = 0; i < 9; ++i) {
      close();
      CHECK(stage.core.state() == State::resting);
      CHECK(level_of_next() == 5);
    }
  }
  SECTION("An old broker that closes again and again gets 3.1.1, later at once") {
    for (int i = 0; i < 3; ++i) {
      CHECK(level_of_next() == 5);
      close();
    }
    CHECK(stage.core.state() == State::dialing);
    CHECK(level_of_next() == 0x84);
    stage.version = Version::v3_1_1;
    stage.connack(Side::remote, false);
    close();
    CHECK(level_of_next() == 5);
    close();
    CHECK(stage.core.state() == State::dialing);
    CHECK(level_of_next() == 0x84);
  }
  SECTION("One that closes whatever is said is called with MQTT 5 first again") {
    for (int i = 0; i < 5; ++i) {
      CHECK(level_of_next() == 5);
      close();
      if (stage.core.state() == State::resting) continue;
      CHECK(level_of_next() == 0x84);
      close();
    }
    CHECK(level_of_next() == 5);
    close();
    CHECK(stage.core.state() == State::resting);
  }
}

TEST_CASE("A bridge asks here for no more at a time than the remote broker takes", "[bridge]") {
  struct Row {
    Version version;
    std::uint16_t said, asked;
  };
  const Row row = GENERATE(Row{Version::v5, 7, 7}, Row{Version::v5, 65'535, 1000},
                           Row{Version::v3_1_1, 65'535, 20}, Row{Version::v3_1, 65'535, 20});
  BridgeSettings settings = settings_with({"a out 2"});
  settings.greetings = {{row.version, false}};
  Stage stage{settings};
  stage.version = row.version;
  stage.core.start(stage.now);
  stage.core.on_open(Side::local, stage.now);
  stage.connack(Side::local, false);
  stage.suback(Side::local, 1);
  stage.core.on_open(Side::remote, stage.now);
  stage.connack(Side::remote, false, {.receive_maximum = row.said});
  stage.said(Side::local);
  stage.core.on_open(Side::local, stage.now);
  mqtt::Frame frame;
  REQUIRE(mqtt::next_frame(stage.core.output(Side::local), 0, frame) == mqtt::Framing::complete);
  mqtt::Connect connect;
  REQUIRE(mqtt::decode_connect(frame, connect) == mqtt::DecodeError::none);
  CHECK(connect.receive_maximum == row.asked);
}

TEST_CASE("The waits between attempts grow at random up to their most", "[bridge]") {
  Rng rng{3};
  BackOff grows{Seconds{5}, Seconds{30}};
  Duration longest{0};
  for (int i = 0; i < 50; ++i) {
    const Duration wait = grows.next(rng);
    CHECK(wait >= Seconds{5});
    CHECK(wait <= Seconds{30});
    longest = std::max(longest, wait);
  }
  CHECK(longest == Seconds{30});
  BackOff same{Seconds{7}, Seconds{7}};
  CHECK(same.next(rng) == Seconds{7});
  CHECK(same.next(rng) == Seconds{7});
}

TEST_CASE("Silence of the remote broker ends the connection, pings prevent it", "[bridge]") {
  Stage stage{settings_with({"a out"})};
  stage.join();
  stage.now = stage.now + Seconds{46};
  stage.core.on_time(stage.now);
  CHECK(stage.said(Side::remote) == Types{PacketType::pingreq});
  stage.give(Side::remote, Bytes{"\xd0\x00", 2});
  stage.now = stage.now + Seconds{89};
  stage.core.on_time(stage.now);
  CHECK(stage.core.state() == State::relaying);
  stage.now = stage.now + Seconds{2};
  stage.core.on_time(stage.now);
  CHECK(stage.core.state() == State::resting);
  BridgeEvent event;
  REQUIRE(stage.core.next_event(event));
  CHECK(event.text == "the remote broker exceeded the keep alive");
}

TEST_CASE("An outage says whether another attempt can help", "[bridge]") {
  Stage stage{settings_with({"a out"})};
  stage.join();
  const auto take_fault_and_dial = [&stage] {
    BridgeEvent event;
    REQUIRE(stage.core.next_event(event));
    stage.now = stage.core.next_deadline();
    stage.core.on_time(stage.now);
    return event.fault;
  };
  stage.core.on_lost(Side::remote, "connection closed by the peer", stage.now);
  CHECK(take_fault_and_dial() == BridgeFault::none);
  stage.core.on_lost(Side::remote, "TLS: certificate verify failed", stage.now);
  CHECK(take_fault_and_dial() == BridgeFault::certificate);
  stage.core.on_open(Side::remote, stage.now);
  stage.connack(Side::remote, false, {.reason = ReasonCode::not_authorized});
  CHECK(take_fault_and_dial() == BridgeFault::rejected);
}

TEST_CASE("A bridge goes on to its next address, and back to the first", "[bridge]") {
  BridgeSettings settings = settings_with({"a out"});
  settings.addresses = 2;
  settings.round_robin = GENERATE(false, true);
  Stage stage{settings};
  stage.core.start(stage.now);
  stage.core.on_open(Side::local, stage.now);
  stage.connack(Side::local, false);
  stage.suback(Side::local, 1);
  CHECK(stage.core.address() == 0);
  stage.core.on_lost(Side::remote, "refused", stage.now);
  CHECK(stage.core.address() == 1);
  stage.join();
  stage.now = stage.now + Seconds{10};
  stage.core.on_time(stage.now);
  CHECK(stage.core.wants_probe() == !settings.round_robin);
  if (settings.round_robin) return;
  stage.core.on_preferred_back(stage.now);
  CHECK(stage.core.state() == State::resting);
  stage.core.on_time(stage.now);
  CHECK(stage.core.state() == State::dialing);
  CHECK(stage.core.address() == 0);
}

TEST_CASE("Each address of a bridge tells its reason once", "[bridge]") {
  BridgeSettings settings = settings_with({"a out"});
  settings.addresses = 2;
  Stage stage{settings};
  stage.join();
  std::vector<Bytes> told;
  const auto lose = [&](BytesView why) {
    if (stage.core.state() == State::resting) {
      stage.now = stage.core.next_deadline();
      stage.core.on_time(stage.now);
    }
    stage.core.on_lost(Side::remote, why, stage.now);
    BridgeEvent event;
    while (stage.core.next_event(event)) told.push_back(event.text);
  };
  lose("closed");
  for (int i = 0; i < 4; ++i) {
    lose("refused");
    lose("its name is not known");
  }
  lose("no route");
  CHECK(told == std::vector<Bytes>{"closed", "refused", "its name is not known", "no route"});
}

TEST_CASE("A bridge that is stopped tells both brokers", "[bridge]") {
  BridgeSettings settings = settings_with({"a out"});
  settings.notifications = true;
  Stage stage{settings};
  stage.join();
  stage.core.stop();
  for (const Side side : {Side::local, Side::remote}) {
    CHECK(stage.said(side) == Types{PacketType::publish, PacketType::disconnect});
    CHECK(stage.core.wished(side) == 0);
  }
  CHECK(stage.core.state() == State::over);
  CHECK(stage.core.next_deadline() == Instant::never());
}

}  // namespace naru::broker::bridge_core_test
