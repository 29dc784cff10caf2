// test/broker/session/front/client_moves_test.cpp
//
// Goal: balancing moves no client that would lose an acknowledged message or cause a will.

#include "broker/session/front/client_moves.hpp"

#include <catch2/catch.hpp>

#include "broker/session/context/fleet_settings.hpp"
#include "broker/session/front/connection.hpp"
#include "broker/session/topics/result_topic.hpp"

namespace naru::broker::client_moves_test {

TEST_CASE("The cost of moving a client", "[balance]") {
  Connection c;
  c.state = Connection::State::live;
  c.handshake.accepted_at = 10;
  c.handshake.has_will = true;
  FleetSettings fleet;
  REQUIRE(move_cost(c, fleet, 11) == MoveCost::nothing);
  SECTION("that has connected during the run") { c.handshake.accepted_at = 11; }
  SECTION("that is a bridge") { c.handshake.is_bridge = true; }
  SECTION("that is a gateway") { c.as_gateway().devices["sensor"] = 1; }
  SECTION("on a Unix socket") { c.peer.address = "unix"; }
  SECTION("that has a will and no id of its own") { c.handshake.client_id_assigned = true; }
  SECTION("whose clean session has a message in flight") {
    c.outbound.window.set_limits({.messages = 1});
    c.outbound.window.offer(mqtt::Qos::at_least_once);
  }
  SECTION("the program behind a mapping's via") {
    c.client_id = "hub";
    fleet.result_topics = std::make_shared<const std::vector<ResultTopic>>(
        std::vector{ResultTopic{"hub/+", 1, {"*"}, "hub"}});
  }
  CHECK(move_cost(c, fleet, 11) == MoveCost::too_much);
}

}  // namespace naru::broker::client_moves_test
