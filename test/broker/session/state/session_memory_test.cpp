// test/broker/session/state/session_memory_test.cpp
//
// Goal: a session stays small, and freeing its unused memory loses nothing.

#include <catch2/catch.hpp>

#include "broker/session/state/device_slot.hpp"

namespace naru::broker::session_memory_test {

TEST_CASE("A session stays within its memory budget", "[session]") {
  CHECK(sizeof(Session) <= 184);
  CHECK(sizeof(DeviceSlot) <= 88);
}

TEST_CASE("An offline session's queue takes memory only while it has entries", "[session]") {
  SessionQueue queue;
  queue.apply({40, 40, {}, {}});
  CHECK_FALSE(queue.has_backlog());
  queue.enqueue(queue.reserve(), {7, nullptr, 10, 0, 0, 1}, {});
  queue.detach();
  REQUIRE(queue.waiting() == 1);
  queue.attach({5});
  REQUIRE(queue.next_to_send() == 41);
  queue.on_sent(41);
  REQUIRE(queue.on_puback(41));
  queue.detach();
  CHECK_FALSE(queue.has_backlog());
  CHECK(queue.take_cursor().acked_through == 41);
  CHECK(queue.reserve() == 42);
}

TEST_CASE("A Lazy allocates only when it is edited", "[base]") {
  Lazy<std::vector<int>> numbers;
  CHECK(numbers->empty());
  CHECK_FALSE(numbers.is_allocated());
  numbers.edit().push_back(7);
  const auto copy = numbers;
  numbers.reset();
  CHECK(numbers->empty());
  CHECK(copy->at(0) == 7);
}

TEST_CASE("A copy of a LazyMap is independent", "[session]") {
  LazyMap<int, int> map;
  CHECK((map.find(1) == map.end()));
  map.erase(1);
  map[1] = 10;
  map[2] = 20;
  LazyMap<int, int> copy;
  copy = map;
  map.erase_if([](const auto& each) { return each.first == 1; });
  CHECK_FALSE(map.contains(1));
  CHECK(map.size() == 1);
  CHECK(copy[1] == 10);
  for (auto at = copy.begin(); at != copy.end();) copy.erase(at++);
  CHECK(copy.empty());
}

TEST_CASE("Freeing a session's unused memory keeps pending entries", "[session]") {
  Session session;
  session.commands[1] = "reboot";
  session.work.edit().receiving.insert(3);
  session.free_unused();
  CHECK(session.commands.contains(1));
  CHECK(session.work->receiving.contains(3));
  session.work.edit().receiving.erase(3);
  session.free_unused();
  CHECK_FALSE(session.work.is_allocated());
}

}  // namespace naru::broker::session_memory_test
