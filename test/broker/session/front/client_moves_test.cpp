// test/broker/session/front/client_moves_test.cpp
//
// Goal: balancing moves no client that would lose an acknowledged message or cause a will.

#include "broker/session/front/client_moves.hpp"

#include <catch2/catch.hpp>

#include "broker/session/front/connection.hpp"

namespace naru::broker::client_moves_test {

TEST_CASE("The cost of moving a client", "[balance]") {
  Connection c;
  c.state = Connection::State::live;
  c.handshake.accepted_at = 10;
  c.handshake.has_will = true;
  REQUIRE(move_cost(c, 11) == MoveCost::nothing);
  SECTION("that has connected during the run") { c.handshake.accepted_at = 11; }
  SECTION("that is a bridge") { c.handshake.is_bridge = true; }
  SECTION("that is a gateway") { c.as_gateway().devices["sensor"] = 1; }
  SECTION("on a Unix socket") { c.peer.address = "unix"; }
  SECTION("that has a will and no id of its own") { c.handshake.client_id_assigned = true; }
  SECTION("whose clean session has a message in flight") {
    c.outbound.window.set_limits({.messages = 1});
    c.outbound.window.offer(mqtt::Qos::at_least_once);
  }
  CHECK(move_cost(c, 11) == MoveCost::too_much);
}

}  // namespace naru::broker::client_moves_test
