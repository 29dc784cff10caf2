// test/broker/session/peer/peer_states_test.cpp
//
// Goal: QoS 1 and 2 publishes are taken only while it is known whom they would be missed by.
// Method: one other node comes, is lost, dies, is asked about, and comes back.

#include "broker/session/peer/peer_states.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::peer_states_test {
namespace {

constexpr MemberNumber self = 1, peer = 2;

PeerStates two_nodes() {
  PeerStates states{self, 2};
  states.place({self, peer}, {self, peer});
  return states;
}

}  // namespace

TEST_CASE("A peer is known when it has told what it wants, and doubted while it is quiet",
          "[peers]") {
  PeerStates states = two_nodes();
  CHECK_FALSE(states.view().knows_all);
  states.greeted(peer, 1);
  CHECK_FALSE(states.view().knows_all);
  CHECK(states.view().leaders[1] == place_of(peer, 0));
  states.told(peer);
  CHECK(states.view().knows_all);
  CHECK(states.view().is_whole);
  states.quiet(peer, true);
  CHECK_FALSE(states.view().knows_all);
  states.quiet(peer, false);
  CHECK(states.view().knows_all);
}

TEST_CASE("Publishes do not wait for the lane routes of a peer that leads nothing", "[peers]") {
  cluster::Directory directory;
  directory.feature_level = cluster::replicated_level;
  PeerStates states{self, 1};
  states.place(directory);
  states.greeted(peer, 1);
  const MemberNumber leader = GENERATE(MemberNumber{0}, MemberNumber{self}, MemberNumber{peer});
  states.use_leaders({self, leader});
  states.has_only_lane_routes(peer);
  CHECK(states.view().knows_all == (leader == self));
}

TEST_CASE("Of a dead peer what it wanted has to be known", "[peers]") {
  PeerStates states = two_nodes();
  SECTION("it told so itself before") {
    states.greeted(peer, 1);
    states.told(peer);
    states.lost(peer);
    CHECK_FALSE(states.view().knows_all);  // It may live, and take subscriptions.
    CHECK(states.can_tell_of(peer));
    states.died(peer);
    CHECK(states.unheard() == 0);
    CHECK_FALSE(states.view().is_whole);
  }
  SECTION("this node has started since") {
    states.died(peer);
    CHECK_FALSE(states.view().knows_all);
    CHECK(states.unheard() == peer);
    CHECK_FALSE(states.can_tell_of(peer));
    states.heard_of(peer);
    CHECK(states.can_tell_of(peer));
  }
  CHECK(states.view().knows_all);
  CHECK(states.view().leaders[1] == nowhere);
  states.greeted(peer, 1);
  CHECK_FALSE(states.view().knows_all);  // It may want something new.
  CHECK_FALSE(states.can_tell_of(peer));
}

TEST_CASE("A dead peer without lanes is waited for by nobody", "[peers]") {
  PeerStates states{self, 2};
  states.place({self}, {self, peer});
  CHECK_FALSE(states.view().knows_all);
  states.died(peer);
  CHECK(states.view().knows_all);
  CHECK(states.unheard() == 0);
}

TEST_CASE("Who gets lanes is known when it has said what they want", "[peers][move]") {
  PeerStates states = two_nodes();
  states.greeted(peer, 1);
  states.told(peer);
  states.hold(true);  // While they change hands.
  CHECK_FALSE(states.view().knows_all);
  states.hold(false);
  states.place({peer, peer}, {self, peer});
  CHECK_FALSE(states.view().knows_all);
  states.told(peer);
  CHECK(states.view().knows_all);
  states.place({self, peer}, {self, peer});  // This one does.
  CHECK(states.view().knows_all);
}

TEST_CASE("Who gets lanes twice is known when it has said what the last ones want",
          "[peers][move]") {
  PeerStates states{self, 2};
  states.place({self, self, self}, {self, peer});
  states.greeted(peer, 1);
  states.told(peer);
  states.place({self, self, peer}, {self, peer});
  states.place({self, peer, peer}, {self, peer});  // Heard from another node.
  states.placed(peer, {self, self, peer});
  states.told(peer);
  CHECK_FALSE(states.view().knows_all);
  states.placed(peer, {self, peer, peer});
  states.told(peer);
  CHECK(states.view().knows_all);
}

}  // namespace naru::broker::peer_states_test
