// Tests the choices of PublisherAffinity, with a group and its queue but without a lane.

#include "broker/session/state/publisher_affinity.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::publisher_affinity_test {
namespace {

using Dispatched = std::map<std::uint64_t, std::uint64_t>;  // The member of each queue number.

struct Pool {
  Pool() {
    group.affinity = std::make_unique<PublisherAffinity>(group, 0);
    set(1, MemberState::connected);
    set(2, MemberState::connected);
  }
  void set(std::uint64_t member, MemberState state, std::uint8_t qos = 2) {
    group.put({"$share/g/t", Route::Kind::session, 0, member, state, qos, 0, 3, 0, 0});
  }
  std::uint64_t member_of(BytesView car) const {
    storage::MessageView view;
    view.sender = car;
    return group.affinity->member_for(view)->says.owner;
  }
  Bytes car_of(std::uint64_t member) const {
    Bytes car = "car";
    while (member_of(car) != member) car += 'x';
    return car;
  }
  void publish(BytesView car, std::size_t count = 1, std::uint8_t qos = 1, std::uint32_t size = 1) {
    storage::MessageView view;
    view.sender = car;
    for (std::size_t i = 0; i < count; ++i) {
      queue.enqueue(queue.last() + 1,
                    {.message = storage::Message::make(view), .size = size, .options = qos}, {});
    }
  }
  // A dropped message has the member 0.
  Dispatched dispatch() {
    Dispatched sent;
    while (true) {
      const auto [number, to] = group.affinity->next_turn(queue, false);
      if (number == 0) return sent;
      if (to == nullptr) {
        sent[number] = 0;
        queue.drop(number);
      } else {
        sent[number] = to->says.owner;
        group.lend(number, *to, 0);
      }
    }
  }
  void answer(std::uint64_t number, AnswerKind kind) {
    group.affinity->on_answer(number, kind);
    if (kind == AnswerKind::unfit) group.refuse(number);
    group.take_back(number);
    if (kind == AnswerKind::done) queue.drop(number);
  }

  Group group;
  SessionQueue queue;
};

}  // namespace

TEST_CASE("A new member takes its share of the publishers, and no others move", "[group]") {
  const Pool before;
  Pool after;
  after.set(3, MemberState::connected);
  std::map<std::uint64_t, int> shares;
  for (int i = 0; i < 3'000; ++i) {
    const Bytes car = "car" + std::to_string(i);
    ++shares[after.member_of(car)];
    if (after.member_of(car) != 3) REQUIRE(after.member_of(car) == before.member_of(car));
  }
  for (const std::uint64_t member : {1u, 2u, 3u}) CHECK(shares[member] > 900);
}

TEST_CASE("A publisher moves only after its messages are acknowledged", "[group]") {
  Pool pool;
  const Bytes car = pool.car_of(2);
  pool.set(2, MemberState::left);
  pool.publish(car);
  CHECK(pool.dispatch() == Dispatched{{1, 1}});
  pool.set(2, MemberState::connected);
  pool.publish(car);
  pool.group.affinity->tick(3'600'000);
  CHECK(pool.dispatch().empty());
  CHECK(pool.member_of(car) == 1);
  pool.answer(1, AnswerKind::done);
  CHECK(pool.dispatch() == Dispatched{{2, 2}});
}

TEST_CASE("Requeued messages keep their order in whatever order they return", "[group]") {
  const bool reconnects = GENERATE(false, true);
  Pool pool;
  const Bytes car = pool.car_of(1);
  pool.publish(car, 2);
  CHECK(pool.dispatch().size() == 2);
  pool.set(1, MemberState::away);
  if (reconnects) pool.set(1, MemberState::connected);
  pool.publish(car, 2);
  pool.answer(2, AnswerKind::returned);
  CHECK(pool.dispatch().empty());
  pool.answer(1, AnswerKind::returned);
  const std::uint64_t to = reconnects ? 1 : 2;
  CHECK(pool.dispatch() == Dispatched{{1, to}, {2, to}, {3, to}});
}

TEST_CASE("A QoS 2 message of an offline member delays its publisher for a time", "[group]") {
  Pool pool;
  const Bytes car = pool.car_of(1);
  pool.publish(car, 1, 2);
  CHECK(pool.dispatch().size() == 1);
  pool.set(1, MemberState::away);
  pool.publish(car, 1, 2);
  pool.group.affinity->tick(PublisherAffinity::offline_wait - 1);
  CHECK(pool.dispatch().empty());
  pool.group.affinity->tick(PublisherAffinity::offline_wait);
  CHECK(pool.dispatch() == Dispatched{{2, 2}});
}

TEST_CASE("A slow member stalls the others only at the limit of waiting messages", "[group]") {
  const std::uint32_t size = GENERATE(1u, 1u << 20);
  Pool pool;
  const Bytes slow = pool.car_of(1), fast = pool.car_of(2);
  pool.publish(slow, 3, 1, size);
  const std::size_t held = pool.dispatch().size();
  CHECK(held == (size == 1 ? 3 : 1));
  const std::size_t limit = size == 1 ? PublisherAffinity::waiting_max : 8;
  pool.publish(slow, limit - 1 - (3 - held), 1, size);
  pool.publish(fast);
  CHECK(pool.dispatch() == Dispatched{{pool.queue.last(), 2}});
  pool.publish(slow, 1, 1, size);
  pool.publish(fast);
  CHECK(pool.dispatch().empty());
  SECTION("it acknowledges") { pool.answer(1, AnswerKind::done); }
  SECTION("the queue drops its oldest") {
    for (std::size_t i = 0; i <= held; ++i) pool.queue.drop_oldest_waiting();
  }
  CHECK(pool.dispatch().contains(pool.queue.last()));
}

TEST_CASE("A QoS 0 subscriber with a full socket pauses alone", "[group]") {
  Pool pool;
  pool.set(1, MemberState::connected, 0);
  pool.publish(pool.car_of(1), 2);
  CHECK(pool.dispatch() == Dispatched{{1, 1}});
  pool.answer(1, AnswerKind::failed);
  pool.publish(pool.car_of(2));
  CHECK(pool.dispatch() == Dispatched{{3, 2}});
  pool.group.affinity->tick(1'000);
  CHECK(pool.dispatch() == Dispatched{{1, 1}});
}

TEST_CASE("A refused message waits for an offline member without blocking", "[group]") {
  Pool pool;
  const Bytes car = pool.car_of(1);
  pool.set(2, MemberState::away);
  pool.publish(car);
  CHECK(pool.dispatch() == Dispatched{{1, 1}});
  pool.answer(1, AnswerKind::unfit);
  pool.publish(car);
  CHECK(pool.dispatch() == Dispatched{{2, 1}});
  pool.answer(2, AnswerKind::done);
  pool.set(2, MemberState::connected);
  CHECK(pool.dispatch() == Dispatched{{1, 2}});
  pool.answer(1, AnswerKind::unfit);
  CHECK(pool.dispatch() == Dispatched{{1, 0}});
}

TEST_CASE("A recalled message goes to another member", "[group]") {
  Pool pool;
  const Bytes car = pool.car_of(1);
  pool.publish(car);
  CHECK(pool.dispatch() == Dispatched{{1, 1}});
  pool.answer(1, AnswerKind::stalled);
  CHECK(pool.dispatch() == Dispatched{{1, 2}});
  pool.answer(1, AnswerKind::done);
  pool.group.affinity->tick(PublisherAffinity::demotion_time);
  CHECK(pool.member_of(car) == 1);
}

TEST_CASE("A new leader waits for the messages that its predecessor dispatched", "[group]") {
  Pool pool;
  pool.publish(pool.car_of(1), 2);
  pool.group.hold(1, {}, 0);
  CHECK(pool.dispatch().empty());
  pool.group.hold(1, {Route::Kind::session, 2, 0}, 1);
  CHECK(pool.dispatch().empty());
  pool.answer(1, AnswerKind::done);
  CHECK(pool.dispatch() == Dispatched{{2, 1}});
}

}  // namespace naru::broker::publisher_affinity_test
