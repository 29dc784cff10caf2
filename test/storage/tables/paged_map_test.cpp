// test/storage/tables/paged_map_test.cpp
#include "storage/tables/paged_map.hpp"

#include <catch2/catch.hpp>

#include "storage/base/rng.hpp"
#include "test/support/memory_pages.hpp"

namespace naru::storage::paged_map_test {
namespace {

using Model = std::map<Bytes, Bytes, std::less<>>;

Model entries_from(const PagedMap& map, BytesView from) {
  Model entries;
  map.each_from(from, [&](BytesView key, BytesView value) {
    CHECK((entries.empty() || entries.rbegin()->first < key));
    return entries.emplace(key, value).second;
  });
  return entries;
}

std::optional<Bytes> value_in(const Model& model, BytesView key) {
  const auto found = model.find(key);
  return found == model.end() ? std::nullopt : std::optional{found->second};
}

}  // namespace

TEST_CASE("A paged map equals a map, also if writes fail or entries exceed a page", "[paged_map]") {
  test::MemoryPages pages{64, GENERATE(0u, 3u)};
  Rng rng{GENERATE(1u, 2u, 3u)};
  {
    PagedMap map{&pages}, copy;
    Model model, copied;
    const auto any_key = [&] { return std::to_string(rng.below(200)).substr(rng.below(2)); };
    for (int step = 0; step < 3'000; ++step) {
      const Bytes key = any_key();
      if (rng.below(10) < (step / 500 % 2 == 0 ? 1u : 9u)) {
        REQUIRE(map.erase(key) == value_in(model, key));
        model.erase(key);
      } else {
        const Bytes value(rng.below(rng.chance(0.1) ? 300 : 12), static_cast<char>(step));
        REQUIRE(map.put(key, value) == value_in(model, key));
        model[key] = value;
      }
      const Bytes other = any_key();
      REQUIRE(map.find(other) == value_in(model, other));
      if (step % 100 != 0) continue;
      REQUIRE(entries_from(map, other) == Model(model.lower_bound(other), model.end()));
      REQUIRE(entries_from(copy, {}) == copied);
      copy = map;
      copied = model;
    }
  }
  CHECK(pages.size() == 0);
}

TEST_CASE("A paged map keeps a small part of its entries in memory", "[paged_map]") {
  constexpr std::size_t count = 20'000, entry_bytes = 100;
  test::MemoryPages pages{4'096};
  PagedMap map{&pages};
  const bool is_in_order = GENERATE(true, false);
  for (std::size_t i = 0; i < count; ++i)
    map.put(std::to_string(100'000 + (is_in_order ? i : i * 7'919 % count)), Bytes(92, 'v'));
  CHECK(map.memory() < count * entry_bytes / 15);
  CHECK(pages.size() * 4'096 < count * entry_bytes * (is_in_order ? 11 : 22) / 10);
  if (is_in_order) CHECK(pages.writes() == pages.size());
}

}  // namespace naru::storage::paged_map_test
