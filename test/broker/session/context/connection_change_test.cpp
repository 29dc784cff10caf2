// test/broker/session/context/connection_change_test.cpp
//
// Goal: where connection_messages asks for it, there is one change for each client that comes in
// and one for its end, whatever ends it. Method: dialogues in MQTT packets.

#include "broker/session/front/front.hpp"
#include "test/broker/session/front_dialogue.hpp"

namespace naru::broker::connection_change_test {
namespace {

using namespace dialogue;

using Changes = std::vector<ConnectionChange>;

Changes changes_of(Shard& shard) {
  return std::exchange(shard.core.output().connection_changes, {});
}

void switch_on(Shard& shard, bool on) {
  ShardSettings settings;
  settings.connection_messages = on;
  shard.core.reload(settings);
}

std::unique_ptr<Shard> connected() {
  auto shard = std::make_unique<Shard>();
  shard->gate.admission = {Verdict::admitted};
  switch_on(*shard, true);
  shard->hear(connect_packet({}, {}, BytesView{"alice"}));
  return shard;
}

Bytes disconnect(ReasonCode reason) {
  mqtt::Disconnect packet;
  packet.reason = reason;
  Bytes bytes;
  mqtt::encode(packet, mqtt::Version::v5, bytes);
  return bytes;
}

}  // namespace

TEST_CASE("A client that comes in is told of with what it has agreed on", "[session][log]") {
  const auto shard = connected();
  const Changes changes = changes_of(*shard);
  REQUIRE(changes.size() == 1);
  CHECK(changes[0].client_id == "car1");
  CHECK(changes[0].user == "alice");
  CHECK(changes[0].address == "10.0.0.1:5");
  CHECK(changes[0].reason.empty());
  CHECK(changes[0].version == mqtt::Version::v5);
  CHECK(changes[0].clean_start == mqtt::Connect{}.clean_start);
  CHECK(changes[0].keep_alive_s == mqtt::Connect{}.keep_alive);
  CHECK(changes[0].session_expiry_s == 0);
  shard->hear(ping());
  CHECK(changes_of(*shard).empty());
}

TEST_CASE("The end of a connection is told of once, with its reason", "[session][log]") {
  const auto shard = connected();
  changes_of(*shard);
  Bytes reason;
  SECTION("by DISCONNECT") {
    shard->hear(disconnect(ReasonCode::normal_disconnection));
    reason = "normal_disconnection";
  }
  SECTION("by DISCONNECT with a reason") {
    shard->hear(disconnect(ReasonCode::disconnect_with_will));
    reason = mqtt::name(ReasonCode::disconnect_with_will);
  }
  SECTION("by a second CONNECT") {
    shard->hear(connect_packet());
    reason = mqtt::name(ReasonCode::protocol_error);
  }
  SECTION("by an operator") {
    shard->turn([&] { shard->core.front().disconnector().on(hop::Evict{id, 0x98}); });
    reason = mqtt::name(ReasonCode::administrative_action);
  }
  SECTION("by its socket") { reason = connection_lost; }
  SECTION("by the end of the node") {
    shard->turn([&] { shard->core.front().shut_down(); });
    reason = mqtt::name(ReasonCode::server_shutting_down);
  }
  shard->turn([&] { shard->core.front().closed(id); });
  const Changes changes = changes_of(*shard);
  REQUIRE(changes.size() == 1);
  CHECK(changes[0].client_id == "car1");
  CHECK(changes[0].reason == reason);
}

TEST_CASE("Who is not let in is no change", "[session][log]") {
  Shard shard;
  switch_on(shard, true);
  shard.gate.admission = {Verdict::refused, "no"};
  shard.hear(connect_packet());
  shard.turn([&] { shard.core.front().closed(id); });
  CHECK(changes_of(shard).empty());
}

TEST_CASE("Changes are told of only while that is wanted", "[session][log]") {
  const auto shard = connected();
  changes_of(*shard);
  switch_on(*shard, false);
  shard->hear(disconnect(ReasonCode::normal_disconnection));
  CHECK(changes_of(*shard).empty());
}

}  // namespace naru::broker::connection_change_test
