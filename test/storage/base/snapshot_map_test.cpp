// test/storage/base/snapshot_map_test.cpp
#include "storage/base/snapshot_map.hpp"

#include <compare>
#include <map>
#include <optional>
#include <random>

#include <catch2/catch.hpp>

namespace naru::snapshot_map_test {
namespace {

using Model = std::map<unsigned, unsigned>;
using Map = SnapshotMap<unsigned, unsigned>;

Model contents_of(const Map& map) {
  Model contents;
  for (const auto& [key, value] : map) contents.emplace(key, value);
  return contents;
}

struct CountedKey {
  unsigned number = 0;
  std::size_t* comparisons = nullptr;

  std::strong_ordering operator<=>(const CountedKey& other) const {
    ++*comparisons;
    return number <=> other.number;
  }
  bool operator==(const CountedKey& other) const { return std::is_eq(*this <=> other); }
};

TEST_CASE("a SnapshotMap agrees with std::map, and its copies do not change") {
  std::mt19937_64 random{1};
  const auto below = [&random](unsigned end) { return static_cast<unsigned>(random() % end); };
  Map map;
  Model model;
  for (int round = 0; round < 200; ++round) {
    const Map earlier = map;
    const Model earlier_model = model;
    for (unsigned changes = below(20); changes > 0; --changes) {
      const unsigned key = below(200), value = below(3);
      if (value == 0) {
        map.erase(key);
        model.erase(key);
      } else {
        map.put(key, value);
        model[key] = value;
      }
    }
    REQUIRE(contents_of(map) == model);
    REQUIRE(contents_of(earlier) == earlier_model);
    const unsigned probe = below(200);
    REQUIRE(map.contains(probe) == model.contains(probe));
    REQUIRE(std::cmp_equal(map.lower_bound(probe).index,
                           std::distance(model.begin(), model.lower_bound(probe))));

    Model replayed = earlier_model;
    map.each_change_since(earlier, [&replayed](unsigned key, const unsigned* value) {
      if (value == nullptr) {
        REQUIRE(replayed.erase(key) == 1);
      } else {
        REQUIRE(std::exchange(replayed[key], *value) != *value);
      }
    });
    REQUIRE(replayed == model);
  }
}

TEST_CASE("a change of a SnapshotMap is made and found with few comparisons") {
  std::size_t comparisons = 0, most = 0, changes = 0;
  SnapshotMap<CountedKey, unsigned> map;
  for (unsigned step = 0; step < 20'000; ++step) {
    const auto earlier = map;
    const CountedKey key{step % 10'000, &comparisons};
    step < 10'000 ? map.put(key, step) : map.erase(key);
    map.each_change_since(earlier, [&changes](const CountedKey&, const unsigned*) { ++changes; });
    most = std::max(most, std::exchange(comparisons, 0));
  }
  CHECK(changes == 20'000);
  CHECK(most < 200);
}

}  // namespace
}  // namespace naru::snapshot_map_test
