// test/broker/session/publish/direct_router_test.cpp
//
// Goal: a QoS 2 message is not overtaken while it travels to the former node of a lane.
// Method: a lane moves while a publish is open.

#include "broker/session/publish/direct_router.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::direct_router_test {

struct NoClients final : LiveSink {
  void deliver(ConnectionId, const storage::MessageView&, storage::MessageRef&, std::uint8_t,
               const std::vector<std::uint32_t>&) override {}
  void on_published(const Waiter&, bool) override {}
};

TEST_CASE("a lane move holds a client's messages behind those in flight", "[cluster]") {
  ShardSettings settings;
  settings.cluster.member = 1;
  settings.cluster.homes.assign(cluster::lane_count, 3);
  ShardOutput output;
  ShardCounters counters;
  OpenPublishes publishes{settings, output};
  DirectRouter router{settings, output, counters, publishes};
  const PublisherId client{7, 1};
  OpenPublish& open = publishes.add({});
  open.waiter.kind = Waiter::Kind::outbox;
  open.publisher = client;
  open.wait_for(place_of(3, 0), 1);

  NoClients live;
  const ClusterView before = settings.cluster;
  router.follow_leaders(before, live);
  CHECK_FALSE(publishes.has_missed(client));
  settings.cluster.homes[0] = 2;
  router.follow_leaders(before, live);
  CHECK(publishes.has_missed(client));
  publishes.settle(open, live);
  CHECK_FALSE(publishes.has_missed(client));
}

TEST_CASE("a publish is complete only after both halves of each joined hop", "[cluster]") {
  ShardSettings settings;
  settings.cluster.member = 1;
  ShardOutput output;
  ShardCounters counters;
  OpenPublishes publishes{settings, output};
  DirectRouter router{settings, output, counters, publishes};
  const std::uint64_t number = publishes.next_number() | half_answer;
  OpenPublish& open = publishes.add({});
  std::vector<MemberNumber> answers{1, 1, 2, 2, 2, 2};
  for (const int node : {1, 2, 2}) open.wait_for(place_of(static_cast<MemberNumber>(node), 0), 1);
  for (int order = GENERATE(range(0, 15)); order != 0; --order)
    std::ranges::next_permutation(answers);

  NoClients live;
  for (const MemberNumber node : answers) {
    REQUIRE(router.on(hop::Committed{number, 0, {}, place_of(node, 0)}) == &open);
    publishes.settle(open, live);
  }
  CHECK(publishes.size() == 0);
}

}  // namespace naru::broker::direct_router_test
