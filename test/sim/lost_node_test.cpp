// test/sim/lost_node_test.cpp
//
// What Raft does not carry, when a node is lost or a leader changes: retained messages, QoS 0
// messages, and the DISCONNECT that cancels a will.

#include <algorithm>
#include <deque>
#include <string>

#include <catch2/catch.hpp>

#include "broker/mqtt/routing/retained_index.hpp"
#include "test/sim/scripted_replicas.hpp"

namespace naru::test::lost_node_test {
namespace {

constexpr BytesView status_topic = "status";

class Fleet : public ScriptedReplicas {
 public:
  Fleet() : ScriptedReplicas{0} {}

  // Also moves the bytes of the clients.
  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method): the base class has no clients.
  void pass(Duration time) {
    for (const Instant end = now() + time; now() < end;) {
      ScriptedReplicas::pass(Duration{1});
      for (Car& car : cars_) {
        SimNode* const at = node(car.node);
        if (at == nullptr || car.client.state() == ModelClient::State::closed) continue;
        if (car.client.has_output()) at->input(car.link, car.client.take_output());
        car.client.on_bytes(at->take_output(car.link, 1 << 20), now());
      }
    }
  }
  template <class Condition>
  void pass_until(const Condition& holds) {
    for (const Instant end = now() + Seconds{30}; !holds() && now() < end;) pass(Duration{1});
    REQUIRE(holds());
  }

  // If `leader` is given, that node leads the client's lane, and the client has a retained will on
  // status_topic.
  ModelClient& connect(MemberNumber to, MemberNumber leader = 0, std::uint32_t expiry_s = 0) {
    ModelOptions options;
    options.number = 1;
    options.client_id = leader == 0 ? "backend" : "car";
    options.session_expiry = expiry_s;
    options.clean_start = true;
    const broker::ClusterView& view = node(to)->shard(0).settings().cluster;
    while (leader != 0 && view.home_of(cluster::lane_of(options.client_id)) != leader) {
      options.client_id += 'x';
    }
    if (leader != 0) options.will = {std::string{status_topic}, mqtt::Qos::at_least_once, true, 0};
    const auto link = static_cast<LinkId>(900'000 + cars_.size());
    ModelClient& client = cars_.emplace_back(Car{{options, history_}, to, link}).client;
    node(to)->open(link, now());
    client.on_open(now());
    pass_until([&] { return client.state() == ModelClient::State::online; });
    return client;
  }
  std::ptrdiff_t received() const {
    return std::ranges::count(history_.records(), Event::received, &Record::event);
  }

  void retain(MemberNumber on, BytesView topic) {
    const Bytes payload = payload_of({2, 1}, topic, 0);
    storage::MessageView view;
    view.topic = topic;
    view.payload = payload;
    broker::hop::RetainedPut put;
    put.message.message = storage::Message::make(view);
    node(on)->home_of(cluster::lane_of(topic)).on(put);
  }
  void retain_many(MemberNumber on, std::size_t topics) {
    for (std::size_t i = 0; i < topics; ++i) retain(on, "state/" + std::to_string(i));
  }
  std::size_t retained_on(MemberNumber on) {
    std::size_t count = 0;
    for (std::uint16_t shard = 0; shard < node(on)->shards(); ++shard) {
      count += node(on)->shard(shard).lanes().retained().size();
    }
    return count;
  }
  broker::LaneShard& status_shard(MemberNumber on) {
    return node(on)->home_of(cluster::lane_of(status_topic));
  }

 private:
  struct Car {
    ModelClient client;
    MemberNumber node;
    LinkId link;
  };

  History history_;
  std::deque<Car> cars_;
};

}  // namespace

TEST_CASE("The last retained messages of a dead node reach every survivor", "[simulation]") {
  constexpr std::size_t topics = 1'000;  // More than one step of a scan.
  Fleet fleet;
  fleet.stall_link(1, 3, Seconds{20});
  fleet.retain_many(1, topics);
  fleet.pass(Millis{500});
  REQUIRE(fleet.retained_on(2) == topics);
  REQUIRE(fleet.retained_on(3) == 0);
  fleet.kill(1, Seconds{20});
  fleet.pass(Seconds{8});
  CHECK(fleet.retained_on(3) == topics);
}

TEST_CASE("A SUBSCRIBE on a returning node waits for the retained messages", "[simulation]") {
  constexpr std::size_t topics = 10'000;
  Fleet fleet;
  fleet.kill(3, Seconds{3});
  fleet.retain_many(1, topics);
  fleet.pass_until([&] { return fleet.node(3) != nullptr; });
  ModelClient& reader = fleet.connect(3);
  REQUIRE(fleet.retained_on(3) < topics);
  reader.subscribe({"state/#", mqtt::Qos::at_most_once}, fleet.now());
  fleet.pass(Seconds{10});
  CHECK(fleet.received() == topics);
}

TEST_CASE("The API clears a retained message only once another node has", "[simulation]") {
  constexpr std::uint64_t request = 7;
  Fleet fleet;
  fleet.retain(1, status_topic);
  fleet.pass(Millis{500});
  const bool link_returns = GENERATE(true, false);
  fleet.isolate(1, link_returns ? Millis{700} : Millis{20'000});
  REQUIRE(fleet.status_shard(1).clear_retained({Bytes{status_topic}}, request));
  fleet.pass(Millis{500});
  CHECK(fleet.node(1)->take_answered().empty());
  fleet.pass(Seconds{10});
  const std::vector<broker::Answered> answered = fleet.node(1)->take_answered();
  REQUIRE(answered.size() == 1);
  CHECK(answered.front().failed == !link_returns);
  CHECK(fleet.retained_on(2) == (link_returns ? 0 : 1));
}

TEST_CASE("A DISCONNECT that its leader never got still cancels the will", "[simulation]") {
  Fleet fleet;
  ModelClient& car = fleet.connect(2, 1);
  fleet.isolate(1, Seconds{30});
  car.disconnect(fleet.now());
  fleet.pass(Seconds{25});
  CHECK(fleet.retained_on(2) == 0);
}

TEST_CASE("A resent DISCONNECT does not cancel the will of a later connection", "[simulation]") {
  Fleet fleet;
  fleet.connect(2, 1).disconnect(fleet.now());
  fleet.pass(Millis{500});
  fleet.connect(1, 1);
  REQUIRE(fleet.retained_on(2) == 0);
  fleet.kill(1, Seconds{30});
  fleet.pass(Seconds{20});
  CHECK(fleet.retained_on(2) == 1);
}

TEST_CASE("A will that a failover delays does not replace a newer status", "[simulation]") {
  Fleet fleet;
  fleet.connect(2, 2);
  fleet.stall_link(2, 3, Seconds{30});  // Node 3 keeps its lanes, so node 2 pauses for seconds.
  fleet.stall_link(3, 2, Seconds{30});
  const broker::ClusterView& view = fleet.node(2)->shard(0).settings().cluster;
  fleet.pass_until([&] { return !view.can_publish(); });
  ModelClient& again = fleet.connect(2, 2);  // The takeover fires the will.
  again.publish({status_topic, mqtt::Qos::at_most_once, true, false, {}}, fleet.now());
  fleet.pass_until([&] { return fleet.retained_on(2) == 1; });
  REQUIRE_FALSE(view.can_publish());
  fleet.pass(Seconds{10});
  const broker::RetainedMessage* const status = fleet.status_shard(1).retained().find(status_topic);
  REQUIRE(status != nullptr);
  CHECK(status->message->view().stamp.publish == 1);
}

TEST_CASE("QoS 0 messages of a deposed leader do not follow those of the next", "[simulation]") {
  Fleet fleet;
  ModelClient& reader = fleet.connect(2, 1, 60);
  reader.subscribe({"load", mqtt::Qos::at_most_once}, fleet.now());
  ModelClient& writer = fleet.connect(3);
  fleet.pass(Millis{500});
  fleet.stall_link(1, 2, Millis{900});
  writer.publish({"load", mqtt::Qos::at_most_once, false, false, {}}, fleet.now());
  fleet.pass(Millis{50});
  const broker::LaneId lane = cluster::lane_of(reader.options().client_id);
  fleet.node(1)->replication()->core().controller().move({lane}, 3);
  fleet.pass_until([&] { return fleet.node(2)->shard(0).settings().cluster.home_of(lane) == 3; });
  REQUIRE(fleet.received() == 0);
  fleet.pass(Seconds{2});
  CHECK(fleet.received() == 0);
  writer.publish({"load", mqtt::Qos::at_most_once, false, false, {}}, fleet.now());
  fleet.pass(Millis{500});
  CHECK(fleet.received() == 1);
}

}  // namespace naru::test::lost_node_test
