// test/broker/mqtt/routing/route_set_test.cpp
//
// Goal: one row for each owner, none lost between one and many. Method: random changes beside a
// std::map of owners.

#include "broker/mqtt/routing/route_set.hpp"

#include <map>

#include <catch2/catch.hpp>

#include "storage/base/rng.hpp"

namespace naru::broker::route_set_test {

TEST_CASE("A set of routes agrees with a map of owners", "[routes]") {
  const std::uint64_t owners = GENERATE(1U, 2U, 3U, 100U);
  Rng rng{owners};
  RouteSet set;
  std::map<std::uint64_t, std::uint32_t> model;
  for (std::uint32_t step = 1; step <= 3'000; ++step) {
    Route route;
    route.owner = rng.below(owners);
    route.subscription_id = step;
    const bool adds = rng.chance(step % 1'000 < 500 ? 0.8 : 0.2);
    if (adds) {
      REQUIRE(set.put(route) == !model.contains(route.owner));
      model[route.owner] = step;
    } else {
      REQUIRE(set.take(route) == (model.erase(route.owner) == 1));
    }
    REQUIRE(set.empty() == model.empty());
    std::map<std::uint64_t, std::uint32_t> found;
    for (const Route& row : set.rows()) found.emplace(row.owner, row.subscription_id);
    REQUIRE(set.rows().size() == found.size());
    REQUIRE(found == model);
  }
}

}  // namespace naru::broker::route_set_test
