// test/broker/session/context/retained_watch_test.cpp
//
// Goal: RetainedWatch takes out of a found part what came live or was given up while it was under
// way, of that subscriber only, and forgets everything when nothing is under way any more.

#include "broker/session/context/retained_watch.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::retained_watch_test {
namespace {

const SubscriberId car{3, 7}, other{3, 8};

storage::MessageRef message(BytesView topic) {
  storage::MessageView view;
  view.topic = topic;
  return storage::Message::make(view);
}

// The topics of a part with these, after it was cleaned; options and ids tell them apart.
std::vector<Bytes> left_of(const RetainedWatch& watch, const SubscriberId& who,
                           const std::vector<Bytes>& topics, BytesView wanted = {}) {
  hop::RetainedFound found;
  for (std::size_t i = 0; i < topics.size(); ++i) {
    found.messages.emplace_back(message(topics[i]));
    found.options.push_back(static_cast<std::uint8_t>(i));
    found.subscription_ids.push_back(static_cast<std::uint32_t>(i));
  }
  watch.clean(who, found, [&](BytesView topic) { return topic == wanted; });
  REQUIRE(found.options.size() == found.messages.size());
  REQUIRE(found.subscription_ids.size() == found.messages.size());
  std::vector<Bytes> left;
  for (std::size_t i = 0; i < found.messages.size(); ++i) {
    left.emplace_back(found.messages[i].message->view().topic);
    CHECK(topics[found.options[i]] == left.back());
    CHECK(topics[found.subscription_ids[i]] == left.back());
  }
  return left;
}

using Topics = std::vector<Bytes>;

}  // namespace

TEST_CASE("What came live is taken out of a part that was under way", "[retained][watch]") {
  RetainedWatch watch;
  watch.came_live(car, "a");  // Before it asked.
  watch.asked(car, 2);
  watch.came_live(car, "b");
  watch.came_live(other, "c");
  CHECK(left_of(watch, car, {"a", "b", "c"}) == Topics{"a", "c"});
  CHECK(left_of(watch, other, {"a", "b", "c"}) == Topics{"a", "b", "c"});
}

TEST_CASE("Of what came live during a long walk only the newest is noted", "[retained][watch]") {
  const auto topic = [](int n) { return std::to_string(n) + Bytes(4'000, 'x'); };
  RetainedWatch watch;
  watch.asked(car, 1);
  for (int n = 0; n < 3'000; ++n) watch.came_live(car, topic(n));
  CHECK(left_of(watch, car, {topic(0), topic(2'000), topic(2'999)}) == Topics{topic(0)});
}

TEST_CASE("A filter given up takes its topics along, but for those of another",
          "[retained][watch]") {
  RetainedWatch watch;
  watch.asked(car, 1);
  watch.unsubscribed(car, "a/+");
  CHECK(left_of(watch, car, {"a/1", "a/2", "b/1"}, "a/2") == Topics{"a/2", "b/1"});
}

TEST_CASE("After many filters given up only what is still wanted is left", "[retained][watch]") {
  RetainedWatch watch;
  watch.asked(car, 1);
  for (int n = 0; n < 100; ++n) watch.unsubscribed(car, "a/" + std::to_string(n));
  CHECK(left_of(watch, car, {"a/1", "a/99", "b/1"}, "b/1") == Topics{"b/1"});
}

TEST_CASE("The last of the first parts is told, and the last part ends the watch",
          "[retained][watch]") {
  RetainedWatch watch;
  watch.asked(car, 2);
  watch.came_live(car, "a");
  CHECK_FALSE(watch.answered(car, true));
  watch.asked_on(car);  // The shard that has answered has more.
  CHECK(watch.answered(car, true));
  CHECK(left_of(watch, car, {"a"}).empty());
  CHECK_FALSE(watch.answered(car, false));
  CHECK(left_of(watch, car, {"a"}) == Topics{"a"});
  CHECK_FALSE(watch.answered(car, false));  // Nobody asked.
}

TEST_CASE("Two SUBSCRIBEs at once wait for the parts of both", "[retained][watch]") {
  RetainedWatch watch;
  watch.asked(car, 1);
  watch.asked(car, 1);
  CHECK_FALSE(watch.answered(car, true));
  CHECK(watch.answered(car, true));
}

TEST_CASE("With a node the watch ends of what that was asked for, and no other",
          "[retained][watch]") {
  RetainedWatch watch;
  watch.asked_on(car, 2);
  watch.came_live(car, "a");
  watch.lose(3);
  CHECK(left_of(watch, car, {"a"}).empty());
  watch.lose(2);
  CHECK(left_of(watch, car, {"a"}) == Topics{"a"});
}

}  // namespace naru::broker::retained_watch_test
