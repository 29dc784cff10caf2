// test/broker/session/leader/lane_handover_test.cpp
//
// Goal: whatever is said while a lane changes its home comes to somebody who acts on it, once and
// in order. Method: the one shard of node 1; every word to node 2 lies open in its output.

#include <catch2/catch.hpp>

#include "cluster/lanes/lane_id.hpp"
#include "test/broker/session/half_shard.hpp"

namespace naru::broker::lane_handover_test {
namespace {

constexpr Place here = place_of(1, 0), there = place_of(2, 0);
constexpr LaneId first_of_two = cluster::lane_count / 2;
constexpr ConnectionId far_client = ConnectionId{there} << 48 | 1;

// Node 2 is home to the lanes from `first` on.
ClusterView view(LaneId first, bool is_whole = true) {
  ClusterView cluster;
  cluster.member = 1;
  cluster.is_whole = is_whole;
  cluster.shards = {0, 0, static_cast<std::uint16_t>(is_whole ? 1 : 0)};
  for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    cluster.homes.push_back(lane < first ? 1 : 2);
    cluster.leaders.push_back(lane < first ? here : is_whole ? there : nowhere);
  }
  return cluster;
}

struct Node : test::HalfShard {
  Node() : HalfShard{settings()} {
    while (cluster::lane_of(client) >= first_of_two) client += 'x';
  }
  static ShardSettings settings() {
    ShardSettings settings;
    settings.cluster = view(first_of_two);
    return settings;
  }
  template <class Word>
  std::vector<Word> told() {
    std::vector<Word> words;
    for (Hop& hop : std::exchange(core.output().hops[there], {})) {
      if (auto* const word = std::get_if<Word>(&hop)) words.push_back(std::move(*word));
    }
    return words;
  }
  hop::Attach attach() const {
    hop::Attach attach;
    attach.connection = far_client;
    attach.client_id = client;
    attach.receive_maximum = 10;
    return attach;
  }
  hop::RetainedFound found(LaneId lane) const {
    hop::RetainedFound found;
    found.connection = found.rest.query.connection = ConnectionId{here} << 48 | 1;
    found.lane = found.rest.query.lane = lane;
    found.session = found.rest.query.session = 7;
    found.first = true;
    return found;
  }

  Bytes client = "c";
};

}  // namespace

// Its front reads nothing from the client before it has seen the answer.
TEST_CASE("What is retained for a session elsewhere comes by its front, also when lanes have moved",
          "[session][cluster][moves]") {
  Node node;
  const LaneId moved = first_of_two - 1;
  SECTION("that were others") {
    node.core.set_cluster(view(moved));
    node.take(node.found(first_of_two));
  }
  SECTION("its own among them, while it was looked for") {
    node.core.lanes().handover().close({moved});
    node.take(node.found(moved));
    CHECK(node.told<hop::RetainedFound>().empty());
    node.core.set_cluster(view(moved));
  }
  CHECK(node.told<hop::RetainedFound>().size() == 1);
}

TEST_CASE("What has waited for a lane that stays comes ahead of what is new",
          "[session][cluster][moves]") {
  Node node;
  const std::vector<LaneId> lanes{cluster::lane_of(node.client)};
  node.core.lanes().handover().close(lanes);
  node.take(node.attach());
  CHECK(node.core.lanes().present(node.client) == nullptr);
  node.core.reopen(lanes);
  SECTION("so that who came is there") {
    node.core.end_turn();
    CHECK(node.core.lanes().present(node.client) != nullptr);
  }
  SECTION("so that who came and went is not") {
    node.take(hop::Detach{far_client, node.client, false, 0, {}});
    CHECK(node.core.lanes().present(node.client) == nullptr);
  }
}

TEST_CASE("Who waited for a closed lane on a node that is lost does not come in",
          "[session][cluster][moves]") {
  Node node;
  const std::vector<LaneId> lanes{cluster::lane_of(node.client)};
  const bool was_there = GENERATE(false, true);
  node.core.lanes().handover().close(lanes);
  node.take(was_there ? Hop{hop::Present{node.attach()}} : Hop{node.attach()});
  node.core.set_cluster(view(first_of_two, false));
  node.core.set_cluster(view(first_of_two));
  node.core.reopen(lanes);
  node.core.end_turn();
  CHECK(node.core.lanes().present(node.client) == nullptr);
}

TEST_CASE("Who comes by a shard that has heard sooner of a lane that comes here waits for it",
          "[session][cluster][moves]") {
  Node node;
  const LaneId lane = cluster::lane_of(node.client);
  node.core.set_cluster(view(0));
  node.core.lanes().handover().prepare({std::make_unique<LaneState>(lane), {}, {}});
  node.take(node.attach());
  node.core.end_turn();
  CHECK(node.core.lanes().present(node.client) == nullptr);
  CHECK(node.core.output().units.empty());
  node.core.set_cluster(view(first_of_two));
  node.core.end_turn();
  CHECK(node.core.lanes().present(node.client) != nullptr);
}

TEST_CASE("A group that found a full disk is not created after its lane has moved away",
          "[session][cluster][moves]") {
  Node node;
  Bytes group = "$share/g/t";
  while (lane_of_group(group) >= first_of_two) group += 'x';
  node.take(hop::GroupMember{group, Route::Kind::connection, there, far_client,
                             MemberState::connected, 1, 0, 10, far_client, 5});
  node.commit(Errc::no_space);
  const bool has_moved = GENERATE(false, true);
  if (has_moved) node.core.set_cluster(view(0));
  node.core.begin_turn(Instant{} + Seconds{1}, 1'000, 1'000);
  node.core.end_turn();
  node.commit();
  const Client* const created =
      node.core.lanes().lane(lane_of_group(group)).find_client(group_client_id(group));
  CHECK((created == nullptr) == has_moved);
}

TEST_CASE("A lane that an earlier run has given tells what it wants until it has gone",
          "[session][cluster][moves]") {
  test::HalfShard shard;
  constexpr LaneId lane = 2;
  LaneHandover& handover = shard.core.lanes().handover();
  const auto prepare = [&] {
    const Route route{77, 0, lane, Route::Kind::session, 1};
    handover.prepare({std::make_unique<LaneState>(lane), {{"to/it", route}}, {}});
  };
  prepare();
  CHECK(shard.routes.size() == 0);  // It comes from elsewhere, and is told of there.
  handover.discard({lane});
  handover.close({lane});
  prepare();
  CHECK(shard.routes.size() == 1);
  handover.discard({lane});
  CHECK(shard.routes.size() == 0);
}

}  // namespace naru::broker::lane_handover_test
