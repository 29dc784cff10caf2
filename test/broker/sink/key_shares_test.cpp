// test/broker/sink/key_shares_test.cpp
//
// How many of a service's limited names one key may add.

#include "broker/sink/key_shares.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::key_shares_test {

constexpr std::uint64_t odd_key = 1, other_key = 2;
constexpr KeyShares::Usage unused{0, 500}, nearly_full{490, 500};

TEST_CASE("One key leaves a quarter of the names to others", "[connector][sink]") {
  KeyShares shares;
  for (FieldId name = 0; name < 1'000; ++name) shares.claim(name, odd_key, unused);
  CHECK(shares.claims() == 375);
  CHECK(shares.claim(999, other_key, unused));
  CHECK(shares.claim(999, odd_key, unused));
  CHECK(shares.claim(998, odd_key, unused, true));
}

TEST_CASE("Every key may add one name, also beyond an assumed limit", "[connector][sink]") {
  KeyShares shares;
  for (std::uint64_t key = 0; key < 20; ++key) CHECK(shares.claim(key, key, nearly_full));
  CHECK(shares.claims() == 10);
}

TEST_CASE("Only a name that was never stored returns to its key's share", "[connector][sink]") {
  const bool is_stored = GENERATE(false, true);
  KeyShares shares;
  REQUIRE(shares.claim(0, odd_key, nearly_full));
  shares.on_load([](FieldId) { return false; }, 2);
  CHECK_FALSE(shares.claim(1, odd_key, nearly_full));
  shares.on_load([&](FieldId) { return is_stored; }, 2);
  CHECK(shares.claims() == 0);
  CHECK(shares.claim(1, odd_key, nearly_full) == !is_stored);
}

TEST_CASE("A key that exceeds its share gets no new one", "[connector][sink]") {
  KeyShares shares;
  REQUIRE(shares.claim(0, odd_key, nearly_full));
  for (FieldId day = 1; day <= 3; ++day) {
    CHECK(shares.claim(day, other_key, nearly_full));
    CHECK_FALSE(shares.claim(100, odd_key, nearly_full));
    shares.renew();
  }
  shares.renew();
  CHECK(shares.claim(100, odd_key, nearly_full));
}

}  // namespace naru::broker::key_shares_test
