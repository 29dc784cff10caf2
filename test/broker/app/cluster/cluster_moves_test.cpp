// test/broker/app/cluster/cluster_moves_test.cpp
//
// Goal: an operator who asks how a move goes hears of the one just asked for, however late the
// cluster's thread comes to it. Method: that thread is a context that runs when the test says so.

#include "broker/app/cluster/cluster_moves.hpp"

#include <catch2/catch.hpp>

#include "test/support/manual_clock.hpp"

namespace naru::broker::cluster_moves_test {
namespace {

struct Node {
  void run() {
    context.restart();
    context.run();
  }

  boost::asio::io_context context{1};
  test::ManualClock clock;
  NodeStore store;
  Shards shards;
  LaneCarrier carrier{store, shards, [](Errc) {}};
  bool listens = true;
  ClusterMoves moves{
      context, clock, carrier, {}, {{}, 1, 0, 1, [this](bool is_on) { listens = is_on; }}, {}};
};

}  // namespace

TEST_CASE("ClusterMoves says at once that it drains, and that it no longer does", "[moves]") {
  Node node;
  for (const bool begins : {true, false}) {
    node.moves.drain(begins);
    CHECK(node.moves.moving().draining == begins);
    CHECK(node.moves.moving().connections == 1);
    node.run();
    CHECK(node.moves.moving().draining == begins);
    CHECK(node.listens != begins);
  }
}

TEST_CASE("ClusterMoves tells no failure of before when it is asked for a move", "[moves]") {
  Node node;
  node.moves.move({7}, 1);
  node.run();
  CHECK_FALSE(node.moves.moving().failure.empty());  // Itself.
  node.moves.move({7, 8}, 2);
  CHECK(node.moves.moving().failure.empty());
  CHECK(node.moves.moving().waiting == 2);
}

}  // namespace naru::broker::cluster_moves_test
