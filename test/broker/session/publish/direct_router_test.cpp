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
  RemoteTargets remote;
  DirectRouter router{settings, output, counters, publishes, remote};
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

}  // namespace naru::broker::direct_router_test
