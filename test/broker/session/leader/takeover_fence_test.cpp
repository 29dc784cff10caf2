// test/broker/session/leader/takeover_fence_test.cpp
//
// Goal: the fence rejects what a newer connection has overtaken, and nothing that was acknowledged.
// Method: one message of the newer connection, and then variants of an older one.

#include "broker/session/leader/takeover_fence.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::takeover_fence_test {

struct Publish {
  BytesView client_id = "car";
  storage::Stamp stamp{1, 9, 100};
  std::uint8_t qos = 1;
  Repeat repeat = Repeat::in_doubt;
  std::uint64_t owner = 5;

  bool passes(TakeoverFence& fence) const {
    storage::MessageView view;
    view.sender = client_id;
    view.stamp = stamp;
    view.qos = qos;
    return fence.admits(view, repeat, {0, 1, {0, owner}, 0});
  }
};

TEST_CASE("only an unacknowledged publish of an earlier connection is rejected", "[session]") {
  TakeoverFence fence;
  CHECK(Publish{}.passes(fence));
  SECTION("known from a message") { CHECK(Publish{.stamp = {2, 1, 200}}.passes(fence)); }
  SECTION("known from its presence") { fence.note_connection("car", 2, 200); }
  CHECK_FALSE(Publish{}.passes(fence));
  CHECK_FALSE(Publish{.repeat = Repeat::none}.passes(fence));

  CHECK(Publish{.stamp = {2, 1, 150}}.passes(fence));  // A repeat of the newer connection.
  CHECK(Publish{.client_id = "van"}.passes(fence));
  CHECK(Publish{.stamp = {1, 0, 100}}.passes(fence));  // A will.
  CHECK(Publish{.stamp = {1, 9, 300}}.passes(fence));  // Epochs have begun again.
  CHECK(Publish{.qos = 2}.passes(fence));
  CHECK(Publish{.repeat = Repeat::owed}.passes(fence));
  CHECK(Publish{.owner = 0}.passes(fence));  // A redrive.
  CHECK(Publish{.owner = PublisherId::spool_owner}.passes(fence));
}

TEST_CASE("the fence forgets only the clients that have long been silent", "[session]") {
  TakeoverFence fence;
  for (const BytesView name : {"car", "van"}) fence.note_connection(name, 2, 200);
  for (std::size_t other = 0; other < 2 * TakeoverFence::clients_min; ++other) {
    fence.note_connection(std::to_string(other), 1, 1);
    if (other % 1'000 == 0) CHECK(Publish{.stamp = {2, 1, 200}}.passes(fence));
  }
  CHECK_FALSE(Publish{}.passes(fence));
  CHECK(Publish{.client_id = "van"}.passes(fence));
}

}  // namespace naru::broker::takeover_fence_test
