// test/broker/session/publish/publish_plan_test.cpp
//
// Goal: no part of one publish's plan reaches another publish, whether that one follows or is
// caused by a delivery.

#include <functional>

#include <catch2/catch.hpp>

#include "broker/session/front/front.hpp"
#include "broker/session/publish/publisher.hpp"
#include "test/broker/session/half_shard.hpp"

namespace naru::broker::publish_plan_test {
namespace {

using Payloads = std::vector<Bytes>;

// The topics "a" and "b" each have a connection on this shard and one on the other shard.
struct TwoTopics : LiveSink {
  TwoTopics() {
    ConnectionId connection = 0;
    for (const BytesView topic : {"a", "b"}) {
      shard.routes.add(topic, {++connection, 0, 0, Route::Kind::connection, 0});
      shard.routes.add(topic, {++connection, 0, 1, Route::Kind::connection, 0});
    }
  }

  void deliver(ConnectionId connection, const storage::MessageView& view, storage::MessageRef&,
               std::uint8_t, const std::vector<std::uint32_t>&) override {
    delivered.push_back(Bytes{view.payload} + " to " + std::to_string(connection));
    if (const auto action = std::exchange(on_delivery, nullptr)) action();
  }
  void on_published(const Waiter&, bool) override {}

  // The topic is also the payload.
  Publisher::Outcome publish(BytesView topic, hop::CommandReply* reply = nullptr) {
    storage::MessageView view;
    view.topic = view.payload = topic;
    return shard.core.publisher().publish(view, TopicClass{}, nullptr, {}, SendAttempt::only, {},
                                          *this, reply);
  }

  test::HalfShard shard;
  Payloads delivered;
  std::function<void()> on_delivery;  // Runs once.
};

}  // namespace

TEST_CASE_METHOD(TwoTopics, "A publish during a delivery has its own plan", "[publish]") {
  on_delivery = [this] { publish("b"); };
  publish("a");
  CHECK(delivered == Payloads{"a to 1", "b to 3"});
  CHECK(shard.sent_live() == Payloads{"b", "a"});
  publish("a");
  CHECK(shard.sent_live() == Payloads{"a"});
}

TEST_CASE_METHOD(TwoTopics, "A question during a delivery leaves the plan intact", "[publish]") {
  shard.routes.add("a", {5, 0, 0, Route::Kind::connection, 0});
  on_delivery = [this] { CHECK(shard.core.publisher().is_wanted("b")); };
  publish("a");
  CHECK_THAT(delivered, Catch::UnorderedEquals(Payloads{"a to 1", "a to 5"}));
}

TEST_CASE_METHOD(TwoTopics, "A command's reply goes only with its own publish", "[publish]") {
  hop::CommandReply reply;
  reply.device = test::client_of_shard(1, "car");
  CHECK(publish("unwanted", &reply).matched);
  CHECK(shard.told<hop::CommandReply>().size() == 1);
  CHECK_FALSE(publish("unwanted").matched);
  CHECK(shard.told<hop::CommandReply>().empty());
}

}  // namespace naru::broker::publish_plan_test
