// test/broker/session/context/failed_publishes_test.cpp
//
// Goal: what a publisher sent behind a failure fails, and nothing fails for ever. Method: both
// sides of the dialogue, by hand.

#include "broker/session/context/failed_publishes.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::failed_publishes_test {
namespace {

constexpr PublisherId publisher{3, 7};
constexpr Place front = 64, other_front = 128, lanes = 65;

struct Front {
  Place place;
  HeardFailures heard{};
  ReplyTo next() { return {place, 1, publisher, heard.tell(publisher, lanes)}; }
  void fail(FailedPublishers& failed) {
    heard.hear(publisher, lanes, failed.note(publisher, place));
  }
};

}  // namespace

TEST_CASE("What was sent behind a failure fails until its publisher can know", "[publish]") {
  FailedPublishers failed;
  Front one{front};
  CHECK_FALSE(failed.is_behind(one.next()));
  const ReplyTo behind = one.next();
  one.fail(failed);
  CHECK(failed.is_behind(behind));
  CHECK(failed.is_behind(one.next()));  // It has not been passed on.
  one.heard.pass_on(publisher, lanes);
  CHECK_FALSE(failed.is_behind(one.next()));
  CHECK_FALSE(failed.is_behind(one.next()));
}

TEST_CASE("A hop with nothing to store says what its front has heard, like any other",
          "[publish]") {
  FailedPublishers failed;
  Front one{front};
  one.fail(failed);
  one.heard.pass_on(publisher, lanes);
  failed.hear(one.next());  // Stored long ago.
  CHECK_FALSE(failed.is_behind(one.next()));
}

TEST_CASE("Who passes a publisher's messages on answers for its own failures alone",
          "[publish][cluster]") {
  FailedPublishers failed;
  Front one{front}, other{other_front};
  for (int round = 0; round < 3; ++round) {
    one.fail(failed);
    other.fail(failed);
    one.heard.pass_on(publisher, lanes);
    other.heard.pass_on(publisher, lanes);
    CHECK_FALSE(failed.is_behind(one.next()));
    CHECK_FALSE(failed.is_behind(other.next()));
  }
}

}  // namespace naru::broker::failed_publishes_test
