// test/broker/session/context/filter_list_test.cpp
//
// Goal: each filter is there once, however many there are and in whatever order they come and go.
// Method: random changes, beside a map; and what it costs of memory, by what it asks for.

#include "broker/session/context/filter_list.hpp"

#include <map>

#include <catch2/catch.hpp>

#include "storage/base/rng.hpp"

namespace naru::broker::filter_list_test {

TEST_CASE("FilterList holds what a map would hold", "[session]") {
  const auto kinds = GENERATE(std::uint64_t{3}, 16, 17, 40, 2000);
  CAPTURE(kinds);
  Rng rng{kinds};
  FilterList list;
  std::map<Bytes, std::pair<std::uint8_t, std::uint32_t>> model;
  for (int step = 0; step < 20'000; ++step) {
    const Bytes filter = "fleet/" + std::to_string(rng.below(kinds));
    if (rng.below(5) < 3) {
      const auto options = static_cast<std::uint8_t>(rng.below(0x2f));
      const auto id = static_cast<std::uint32_t>(rng.below(2) * rng.below(268'435'456));
      const bool is_new = model.insert_or_assign(filter, std::pair{options, id}).second;
      REQUIRE(list.put({filter, options, id}) == is_new);
    } else {
      REQUIRE(list.erase(filter) == (model.erase(filter) != 0));
    }
    REQUIRE(list.contains(filter) == model.contains(filter));
    REQUIRE(list.size() == model.size());
  }
  decltype(model) held;
  for (const FilterView& row : list) {
    held[Bytes{row.filter}] = {row.options, row.subscription_id};
  }
  CHECK(held == model);
  CHECK(list.rows().size() == model.size());
  list.clear();
  CHECK_FALSE(list.contains(held.begin()->first));
}

}  // namespace naru::broker::filter_list_test
