// test/broker/session/context/shard_routes_test.cpp
//
// Goal: abandoned routes go, all of them and no others, a turn's worth at a time, and cannot pile
// up. Method: a ShardRoutes over a real index.

#include "broker/session/context/shard_routes.hpp"

#include <catch2/catch.hpp>

#include "broker/mqtt/routing/filter_index.hpp"

namespace naru::broker::shard_routes_test {
namespace {

constexpr std::size_t of_turn = limits::abandoned_routes_of_turn;

Route session(std::uint64_t number, LaneId lane) {
  return {number, 0, lane, Route::Kind::session, 0};
}

struct Bench {
  void come(const Route& owner, std::size_t count) {
    for (std::size_t n = 0; n < count; ++n) {
      const Bytes filter = std::to_string(n) + "/+";
      routes.change(std::vector<RouteChange>{{true, filter, owner}});
    }
  }
  void leave(const Route& owner, std::size_t count) {
    for (std::size_t n = 0; n < count; ++n) routes.abandon(std::to_string(n) + "/+", owner);
  }
  void turn() {
    routes.begin_turn();
    routes.end_turn();
    routes.end_turn();  // As the edge may.
  }
  std::size_t rows_of(const Route& owner) const {
    std::size_t rows = 0;
    index.each([&](BytesView, const Route& route) { rows += route.same_owner(owner) ? 1u : 0u; });
    return rows;
  }

  FilterIndex index;
  ShardRoutes routes{index};
};

}  // namespace

TEST_CASE("Abandoned routes go a turn's worth at a time", "[routing][turn]") {
  Bench bench;
  const std::size_t each = of_turn + of_turn / 4;
  for (std::uint64_t number = 1; number <= 3; ++number) bench.come(session(number, 0), each);
  bench.leave(session(1, 0), each);
  bench.leave(session(3, 0), each);
  bench.turn();
  CHECK(bench.index.size() == 3 * each - of_turn);
  bench.turn();
  CHECK(bench.routes.has_abandoned());
  bench.turn();
  CHECK_FALSE(bench.routes.has_abandoned());
  CHECK(bench.index.size() == each);
  CHECK(bench.rows_of(session(2, 0)) == each);
}

TEST_CASE("Clients that come and leave faster than turns do not pile routes up",
          "[routing][turn]") {
  Bench bench;
  for (std::uint64_t number = 1; number <= 5; ++number) {
    bench.come(session(number, 0), 3 * of_turn);
    bench.leave(session(number, 0), 3 * of_turn);
    CHECK(bench.index.size() == 3 * of_turn);
  }
}

TEST_CASE("No abandoned route outlasts its lane", "[routing][turn][cluster]") {
  Bench bench;
  const std::vector<Route> owners{session(1, 7), session(2, 8), session(3, 7), session(4, 8)};
  for (const Route& owner : owners) bench.come(owner, 2 * of_turn);
  for (const Route& owner : owners) bench.leave(owner, 2 * of_turn);
  bench.turn();
  bench.routes.forget(8);
  CHECK(bench.rows_of(owners[1]) + bench.rows_of(owners[3]) == 0);
  CHECK(bench.routes.has_abandoned());
  while (bench.routes.has_abandoned()) bench.turn();
  CHECK(bench.index.size() == 0);
}

}  // namespace naru::broker::shard_routes_test
