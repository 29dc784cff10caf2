// test/broker/mqtt/routing/partitioned_set_test.cpp
//
// Goal: the set finds what is in it, at the address it always had, however it grows and shrinks.
// Method: random changes beside a std::map, first mostly additions, then mostly removals.

#include "broker/mqtt/routing/partitioned_set.hpp"

#include <algorithm>
#include <map>

#include <catch2/catch.hpp>

#include "storage/base/rng.hpp"

namespace naru::broker::partitioned_set_test {
namespace {

struct Number {
  struct Key {
    std::size_t hash;
    std::uint64_t value;
  };
  // Some hash alike.
  static Key key_of(std::uint64_t value) {
    return {static_cast<std::size_t>(value % 7'919), value};
  }
  Key key() const { return key_of(value); }
  bool is(const Key& key) const { return value == key.value; }

  std::uint64_t value;
};

}  // namespace

TEST_CASE("A set agrees with a map while it grows and shrinks", "[routes]") {
  Rng rng{GENERATE(1U, 2U, 3U)};
  PartitionedSet<Number> set;
  std::map<std::uint64_t, const Number*> model;
  std::size_t largest = 0;
  for (int step = 0; step < 120'000; ++step) {
    const std::uint64_t value = rng.below(30'000);
    const auto known = model.find(value);
    const Number* const found = set.find(Number::key_of(value));
    REQUIRE(found == (known == model.end() ? nullptr : known->second));
    const bool grows = step < 60'000;
    if (found == nullptr && rng.chance(grows ? 1 : 0.02)) {
      model[value] = &set.insert(std::make_unique<Number>(Number{value}));
    } else if (found != nullptr && rng.chance(grows ? 0.1 : 1)) {
      set.erase(found->key());
      model.erase(known);
    }
    largest = std::max(largest, model.size());
    REQUIRE(set.empty() == model.empty());
  }
  CHECK(largest > 20'000);
  CHECK(model.size() < 5'000);
  for (const auto& [value, number] : model) {
    REQUIRE(set.find(Number::key_of(value)) == number);
    set.erase(Number::key_of(value));
  }
  CHECK(set.empty());
}

}  // namespace naru::broker::partitioned_set_test
