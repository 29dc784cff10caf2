// test/broker/session/leader/lane_two_nodes_test.cpp
//
// Goal: what a node remembers for the sake of another has an end, and none before the other is past
// it. Method: the one shard of node 1; every word to node 2 lies open in its output, and its
// answers are given by hand.

#include <catch2/catch.hpp>

#include "broker/mqtt/encoder.hpp"
#include "broker/mqtt/routing/retained_index.hpp"
#include "broker/session/front/front.hpp"
#include "broker/session/state/recovery.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "test/broker/session/half_shard.hpp"

namespace naru::broker::lane_two_nodes_test {
namespace {

using namespace storage;  // NOLINT: the records are the vocabulary of this file.

constexpr Place here = place_of(1, 0), there = place_of(2, 0);

// Node 1 leads the lanes with even numbers, node 2 the others, as long as it can be reached.
ClusterView view(bool is_whole) {
  ClusterView cluster;
  cluster.member = 1;
  cluster.is_whole = is_whole;
  cluster.shards = {0, 0, static_cast<std::uint16_t>(is_whole ? 1 : 0)};
  for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    cluster.leaders.push_back(lane % 2 == 0 ? here : is_whole ? there : nowhere);
  }
  return cluster;
}

struct Node : test::HalfShard {
  Node() : HalfShard{settings()} {}

  static ShardSettings settings() {
    ShardSettings settings;
    settings.clears_kept = 1'000;
    settings.cluster = view(true);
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
  void pass(WallMillis wall) {
    core.begin_turn(Instant{Millis{static_cast<std::int64_t>(wall)}}, wall, wall);
    core.end_turn();
  }
  // The topics there are, with the cleared ones.
  std::size_t topics() {
    std::size_t count = 0;
    core.lanes().retained().each_behind({}, [&](const Bytes&, const RetainedMessage&) {
      ++count;
      return true;
    });
    return count;
  }
  void retain(BytesView payload) {
    MessageView message;
    message.topic = "t";
    message.retain = true;
    message.payload = payload;
    take(hop::RetainedPut{Carried{Message::make(message)}, {}});
    commit();
  }
};

MessageRef owed_by(const Bytes& sender) {
  MessageView message;
  message.origin = {7, 1, 0, 42};
  message.sender = sender;
  message.topic = "t";
  message.qos = 2;
  return Message::make(message);
}

}  // namespace

TEST_CASE("That a topic was cleared is known until every node has it on disk",
          "[session][cluster][retained]") {
  Node node;
  node.pass(10'000);
  node.retain("on");
  node.retain("");
  CHECK(node.topics() == 1);
  node.pass(10'500);
  CHECK(node.told<hop::RetainedCleared>().empty());  // Older words may be on their way.
  node.pass(12'000);
  const auto asked = node.told<hop::RetainedCleared>();
  REQUIRE(asked.size() == 1);
  REQUIRE(asked[0].copies.size() == 1);
  CHECK(asked[0].copies[0].topic == "t");

  SECTION("which has it") {
    node.take(hop::RetainedHeard{asked[0].number, true});
    CHECK(node.topics() == 0);
    REQUIRE(node.core.output().units.size() == 1);
    node.commit();
    node.pass(13'000);
    CHECK(node.told<hop::RetainedCleared>().empty());
  }
  SECTION("which had no room for it, and is asked again") {
    node.take(hop::RetainedHeard{asked[0].number, false});
    CHECK(node.topics() == 1);
    node.pass(13'000);
    CHECK(node.told<hop::RetainedCleared>().size() == 1);
  }
  SECTION("which is lost before it answers, and asked when it is back") {
    node.core.set_cluster(view(false));
    node.take(hop::RetainedHeard{asked[0].number, true});
    node.pass(13'000);
    CHECK(node.topics() == 1);
    node.core.set_cluster(view(true));
    node.told<hop::RetainedCleared>();
    node.pass(14'000);
    CHECK(node.told<hop::RetainedCleared>().size() == 1);
  }
  SECTION("but not where the topic has a message again") {
    node.retain("off");
    node.take(hop::RetainedHeard{asked[0].number, true});
    CHECK(node.core.lanes().retained().size() == 1);
  }
}

TEST_CASE("What a node was to hear when it was lost does not follow it", "[session][cluster]") {
  Node node;
  node.pass(10'000);
  node.retain("on");
  node.retain("");
  node.pass(12'000);
  node.core.set_cluster(view(false));
  node.core.set_cluster(view(true));
  CHECK(node.told<hop::RetainedCleared>().empty());
}

TEST_CASE("A session whose client was connected to a lost node lasts ten seconds more",
          "[session][cluster]") {
  Node node;
  const Bytes client_id = test::client_of_shard(0, "car");
  hop::Attach attach;
  attach.connection = std::uint64_t{there} << 48 | 1;
  attach.client_id = client_id;
  attach.expiry_s = 5;
  node.take(attach);
  node.commit();
  node.core.set_cluster(view(false));
  const auto is_kept = [&](WallMillis at) {
    node.pass(at);
    node.commit();
    return node.core.lanes().lane(cluster::lane_of(client_id)).find_client(client_id) != nullptr;
  };
  CHECK(is_kept(14'900));
  CHECK_FALSE(is_kept(15'100));
}

TEST_CASE("A QoS 2 job of a clean session on a dead node is requeued after a minute",
          "[session][cluster]") {
  ClusterView cluster = view(true);
  cluster.shards.push_back(1);
  cluster.leaders.assign(cluster::lane_count, here);
  ShardSettings settings = Node::settings();
  settings.cluster = cluster;
  test::HalfShard leader{settings};
  const Bytes group = "$share/g/t";
  const auto join = [&](Place place) {
    leader.take(hop::GroupMember{group, Route::Kind::connection, place,
                                 std::uint64_t{place} << 48 | 1, MemberState::connected, 2, 0, 10});
    leader.commit();
  };
  const auto lent_to = [&](Place place) {
    return std::ranges::count_if(leader.core.output().hops[place], [](const Hop& hop) {
      return std::holds_alternative<hop::GroupLend>(hop);
    });
  };
  const auto pass = [&](WallMillis wall) {
    leader.core.begin_turn(Instant{Millis{static_cast<std::int64_t>(wall)}}, wall, wall);
    leader.core.end_turn();
  };
  join(there);
  leader.take(hop::Forward{Carried{owed_by("")},
                           {},
                           Route::Kind::connection,
                           false,
                           {lane_of_group(group)},
                           Repeat::none,
                           {}});
  leader.commit();
  REQUIRE(lent_to(there) == 1);
  join(place_of(3, 0));
  cluster.is_replicated = true;
  cluster.is_whole = false;
  cluster.shards[2] = 0;
  leader.core.set_cluster(cluster);
  pass(59'000);
  CHECK(lent_to(place_of(3, 0)) == 0);
  pass(61'000);
  CHECK(lent_to(place_of(3, 0)) == 1);
}

TEST_CASE("A Resume from before a lost link is not answered on the next link",
          "[session][cluster]") {
  Node node;
  hop::Attach attach;
  attach.connection = std::uint64_t{there} << 48 | 1;
  attach.client_id = test::client_of_shard(0, "car");
  attach.expiry_s = 5;
  node.take(attach);
  node.commit();
  const hop::Resume resume{attach, node.told<hop::Attached>().at(0).epoch, false, 0, {}};
  node.take(resume);
  node.core.set_cluster(view(false));
  node.core.set_cluster(view(true));
  node.take(resume);
  node.commit_once();
  CHECK(node.told<hop::Resumed>().empty());
  node.commit();
  CHECK(node.told<hop::Resumed>().size() == 1);
}

TEST_CASE("A node says that a topic is cleared when it has that on disk",
          "[session][cluster][retained]") {
  Node node;
  node.pass(10'000);
  const hop::RetainedCleared cleared{there, 5, {{~std::uint64_t{0} >> 8, "t", {}}}};
  SECTION("at once, where it never knew the topic") {
    node.take(cleared);
    CHECK(node.told<hop::RetainedHeard>().size() == 1);
    CHECK(node.topics() == 0);
  }
  SECTION("when it is written, where it had an older message") {
    node.retain("on");
    node.take(cleared);
    CHECK(node.core.lanes().retained().size() == 0);
    CHECK(node.told<hop::RetainedHeard>().empty());
    const bool fails = GENERATE(false, true);
    node.commit(fails ? std::optional{Errc::no_space} : std::nullopt);
    const auto heard = node.told<hop::RetainedHeard>();
    REQUIRE(heard.size() == 1);
    CHECK(heard[0].number == 5);
    CHECK(heard[0].is_stored == !fails);
  }
}

TEST_CASE("Who was away asks whether a publish may come again, and forgets it",
          "[session][cluster]") {
  Node node;
  const Bytes subscriber = test::client_of_shard(0, "s"), sender = test::client_of_shard(1, "p");
  const LaneId home = cluster::lane_of(subscriber), owes = cluster::lane_of(sender);
  SessionRow row;
  row.number = 77;
  node.core.lanes().lane(home).load_client(subscriber, row);
  const Delivery delivery{Route::Kind::session, home, 77, 1, {}};
  node.take(hop::PublishTo{Carried{owed_by(sender)}, {delivery}, Repeat::owed, {there, 9, {}, 0}});
  node.commit();
  const auto& seen = node.core.lanes().lane(home).seen();
  CHECK(seen.size() == 1);

  node.core.set_cluster(view(false));  // Now it misses the word that this is over.
  node.core.set_cluster(view(true));
  const auto asked = node.told<hop::OriginsAsk>();
  REQUIRE(asked.size() == 1);
  CHECK(asked[0].lane == owes);
  REQUIRE(asked[0].origins.size() == 1);
  CHECK(asked[0].origins[0].number == 42);
  node.core.output().horizon.clear();
  node.take(hop::OriginsForget{asked[0].origins});
  node.commit();
  CHECK(seen.empty());
  REQUIRE(node.core.output().horizon.size() == 1);
  CHECK(node.core.output().horizon[0].kind == HorizonChange::Kind::origin_closed);
}

TEST_CASE("Of a filter that was given up before it counted nothing retained comes",
          "[session][cluster][retained]") {
  const bool gives_up = GENERATE(false, true);
  Node node;
  node.retain("on");
  constexpr ConnectionId client = std::uint64_t{here} << 48 | 1;
  node.core.front().opened(client, {"10.0.0.1:5", 0});
  const Bytes name = test::client_of_shard(0, "c");
  mqtt::Connect connect;
  connect.client_id = name;
  Bytes said, entries, filters;
  mqtt::encode(connect, said);
  mqtt::append_entry(entries, {"t", mqtt::Qos::at_most_once});
  mqtt::encode(mqtt::Subscribe{1, 0, mqtt::SubscribeEntries{entries}}, connect.version, said);
  mqtt::append_filter(filters, "t");
  if (gives_up) mqtt::encode(mqtt::Unsubscribe{2, mqtt::Filters{filters}}, connect.version, said);
  while (!said.empty()) {
    said.erase(0, node.core.front().receive(client, said));
    node.pass(1);
  }
  for (auto fences = node.told<hop::RouteFence>(); !fences.empty();
       fences = node.told<hop::RouteFence>()) {
    for (const hop::RouteFence& fence : fences) node.take(hop::FencePassed{fence.ticket});
  }
  const Bytes& heard = *node.core.front().output(client);
  CHECK(heard.find("\x90\x04") != Bytes::npos);  // SUBACK.
  CHECK((heard.find("on") == Bytes::npos) == gives_up);
}

TEST_CASE("What comes again for more lanes reaches those that have come here since",
          "[session][cluster]") {
  Node node;
  const Repeat repeat = GENERATE(Repeat::owed, Repeat::in_doubt);
  constexpr LaneId had = 2, new_here = 4;
  constexpr SessionNumber session = 77;
  for (const LaneId lane : {had, new_here}) {
    SessionRow row;
    row.number = session;
    node.core.lanes().lane(lane).load_client("s" + std::to_string(lane), row);
    node.routes.add("far/t", {session, 0, lane, Route::Kind::session, 1});
  }
  const auto forward = [&](std::vector<LaneId> lanes) {
    const MessageRef owed = owed_by("far");
    MessageView message = owed->view();
    message.topic = "far/t";
    node.take(hop::Forward{Carried{Message::make(message)},
                           {there, 9},
                           Route::Kind::connection,
                           false,
                           std::move(lanes),
                           repeat,
                           {there, 1, {there, 9}, 0}});
    node.commit();
    node.pass(1);
    node.commit();
    const auto answers = node.told<hop::Committed>();
    REQUIRE(answers.size() == 1);
    CHECK(answers[0].failure == 0);
  };
  const auto queued = [&](LaneId lane) {
    return node.core.lanes().lane(lane).find_session(session)->queue.size();
  };
  forward({had});
  CHECK(queued(had) == 1);
  CHECK(queued(new_here) == 0);
  forward({had, new_here});
  CHECK(queued(had) == 1);
  CHECK(queued(new_here) == 1);
}

TEST_CASE("A client id is connected once on a node, also while its leader is away",
          "[session][cluster]") {
  Node node;
  const Bytes name = test::client_of_shard(1, "c");
  const auto join = [&](ConnectionId id) {
    node.core.front().opened(id, {"10.0.0.1:5", 0});
    mqtt::Connect connect;
    connect.client_id = name;
    Bytes said;
    mqtt::encode(connect, said);
    node.core.front().receive(id, said);
    node.pass(1);
  };
  const auto is_live = [&](ConnectionId id) {
    const Front& front = node.core.front();
    return front.find(id)->state == Connection::State::live;
  };
  enum class Came { before, just_then, after };
  const Came came = GENERATE(Came::before, Came::just_then, Came::after);
  CAPTURE(int(came));
  if (came != Came::after) join(1);
  if (came == Came::before) node.take(hop::Attached{1, hop::AttachResult::accepted, false, 0, 1});
  node.core.set_cluster(view(false));
  if (came == Came::after) join(1);
  node.pass(2);
  CHECK(is_live(1));
  join(2);
  CHECK_FALSE(is_live(1));
  CHECK(is_live(2));
  node.core.front().closed(1);
  join(3);
  CHECK_FALSE(is_live(2));
  CHECK(is_live(3));
}

TEST_CASE("A leader that is back hears of who came in without it in that moment",
          "[session][cluster]") {
  Node node;
  node.core.set_cluster(view(false));
  node.core.front().opened(1, {"10.0.0.1:5", 0});
  mqtt::Connect connect;
  const Bytes name = test::client_of_shard(1, "c");
  connect.client_id = name;
  Bytes said;
  mqtt::encode(connect, said);
  node.core.front().receive(1, said);
  node.core.set_cluster(view(true));
  node.pass(1);
  CHECK(std::as_const(node.core.front()).find(1)->state == Connection::State::live);
  CHECK(node.told<hop::Present>().size() == 1);
}

TEST_CASE("A lane says which of its publishes cannot come again", "[session][cluster]") {
  Node node;
  LaneState& lane = node.core.lanes().lane(2);
  lane.load_outbox(5, {OutboxKind::inbound, "p", 7, 1, false}, 1);
  lane.find_outbox(5)->origin = {7, 1, 0, 42};
  node.take(hop::OriginsAsk{there, 2, {{7, 1, 0, 41}, {7, 1, 0, 42}}});
  const auto gone = node.told<hop::OriginsForget>();
  REQUIRE(gone.size() == 1);
  REQUIRE(gone[0].origins.size() == 1);
  CHECK(gone[0].origins[0].number == 41);
}

TEST_CASE("Two rules may put one message into one stream, however often it comes",
          "[session][cluster][stream]") {
  Node node;
  const Repeat first = GENERATE(Repeat::none, Repeat::in_doubt, Repeat::owed);
  const Repeat then = first == Repeat::owed ? Repeat::owed : Repeat::in_doubt;
  const LaneId lane = 4;
  const auto append = [&](const Bytes& rule, Repeat repeat) {
    node.take(hop::StreamAppend{
        lane, "s", "key", 0, rule, Carried{owed_by("far")}, repeat, {there, 1, {there, 1}, 0}});
    node.commit();
  };
  const auto records = [&] { return node.core.lanes().lane(lane).stream("s").end() - 1; };
  append("a", first);
  append("b", first);
  CHECK(records() == 2);
  append("b", then);
  append("a", then);
  CHECK(records() == 2);
}

TEST_CASE("A record of this node's that another owes is stored once", "[session][cluster]") {
  Node node;
  MessageView view;
  view.origin.node = node.core.settings().node;  // Its publisher's lane has moved there.
  const hop::StreamAppend append{
      4, "s", "key", 0, "a", Carried{Message::make(view)}, Repeat::owed, {there, 1, {there, 1}, 0}};
  for (int link = 0; link < 2; ++link) node.take(append);
  node.commit();
  CHECK(node.core.lanes().lane(4).stream("s").end() - 1 == 1);
}

TEST_CASE("A start knows what another node has sent here, by whichever connection it came",
          "[session][cluster]") {
  LaneState state;
  FilterIndex routes;
  storage::Horizon horizon;
  RecoveryTarget target{[&](LaneId) -> LaneState& { return state; }, {}, routes, horizon};
  target.leads = [](LaneId lane) { return lane % 2 == 0; };
  target.node = 7;
  storage::MessageView view;
  const Bytes here = test::client_of_shard(0, "p"), elsewhere = test::client_of_shard(1, "p");
  view.origin.node = 7;
  view.sender = here;
  CHECK_FALSE(target.was_sent_here(view));
  view.sender = elsewhere;  // Its lane has forwarded it.
  CHECK(target.was_sent_here(view));
  view.sender = here;
  view.origin.node = 8;
  CHECK(target.was_sent_here(view));
}

}  // namespace naru::broker::lane_two_nodes_test
