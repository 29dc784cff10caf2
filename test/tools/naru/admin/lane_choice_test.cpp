// test/tools/naru/admin/lane_choice_test.cpp
//
// Goal: a node gets as many lanes as the others have, from those that have the most. Method: a
// table.

#include "tools/naru/admin/lane_choice.hpp"

#include <catch2/catch.hpp>

namespace naru::tools::lane_choice_test {

TEST_CASE("A node gets its share from whoever has the most", "[naru]") {
  using Lanes = std::vector<std::uint64_t>;
  CHECK(share_for(3, {{1, {0, 1, 2, 3}}, {2, {4, 5}}, {3, {}}}) == Lanes{2, 3});
  CHECK(share_for(2, {{1, {0, 1, 2}}, {2, {}}}) == Lanes{2});
  CHECK(share_for(2, {{1, {0}}, {2, {1}}}).empty());
  CHECK(share_for(1, {{1, {}}}).empty());
}

}  // namespace naru::tools::lane_choice_test
