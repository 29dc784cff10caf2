// test/storage/base/packed_map_test.cpp
//
// Goal: it holds what a map would, in little more memory than that takes. Method: random changes
// beside a std::map, while their number rises, stays and falls.

#include "storage/base/packed_map.hpp"

#include <map>

#include <catch2/catch.hpp>

#include "storage/base/rng.hpp"

namespace naru::packed_map_test {

using Key = PackedMap::Key;

TEST_CASE("A packed map holds what a map would, while it fills and empties", "[base]") {
  const auto texts = GENERATE(std::uint64_t{1}, 16, 17, 30, 150);
  const auto longer =
      GENERATE(std::uint64_t{1}, 200);  // Each than the one before; and than a page.
  Rng rng{texts};
  PackedMap map;
  std::map<Bytes, Bytes> model;
  for (int step = 0; step < 4'000; ++step) {
    const Bytes text(static_cast<std::size_t>(rng.below(texts) * longer), 't');
    if (rng.chance(step % 2'000 < 1'000 ? 0.9 : 0.02)) {
      const Bytes value(static_cast<std::size_t>(rng.below(PackedMap::value_bytes_max + 1)),
                        static_cast<char>(step));
      REQUIRE(map.put(Key{text}, value) == model.insert_or_assign(text, value).second);
      REQUIRE(map.find(Key{text})->value == value);
    } else {
      REQUIRE(map.erase(Key{text}) == (model.erase(text) == 1));
      REQUIRE_FALSE(map.find(Key{text}));
    }
    REQUIRE(map.size() == model.size());
    if (step % 200 != 0) continue;
    std::map<Bytes, Bytes> held;
    for (const auto row : map) REQUIRE(held.emplace(row.text, row.value).second);
    REQUIRE(held == model);
  }
}

TEST_CASE("The memory of a packed map follows its rows, however many have been there", "[base]") {
  constexpr std::size_t rows = 1'000, row_bytes = 4 + 6 + 1, first = 100'000, end = 120'000;
  const std::size_t at_once = GENERATE(1u, 20u);  // Go, before as many come.
  PackedMap map;
  for (std::size_t n = first; n < end; ++n) {
    for (std::size_t old = n - rows; n % at_once == 0 && old < n - rows + at_once; ++old) {
      map.erase(Key{std::to_string(old)});
    }
    map.put(Key{std::to_string(n)}, "v");
    REQUIRE(map.bytes() <= rows * row_bytes * 107 / 100);
  }
  for (std::size_t n = end - rows; n < end; ++n) {
    REQUIRE(map.erase(Key{std::to_string(n)}));
    REQUIRE(map.bytes() <= map.size() * row_bytes * 107 / 100);
  }
}

}  // namespace naru::packed_map_test
