// test/broker/session/state/session_memory_test.cpp
//
// Goal: a session stays small, and freeing its unused memory loses nothing.

#include <catch2/catch.hpp>

#include "broker/session/state/session.hpp"

namespace naru::broker::session_memory_test {

TEST_CASE("A session stays within its memory budget", "[session]") {
  CHECK(sizeof(Session) <= 328);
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
  session.receiving.edit().insert(3);
  session.free_unused();
  CHECK(session.commands.contains(1));
  CHECK(session.receiving->contains(3));
  session.receiving.edit().erase(3);
  session.free_unused();
  CHECK_FALSE(session.receiving.is_allocated());
}

}  // namespace naru::broker::session_memory_test
