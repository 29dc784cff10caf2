// test/broker/sink/field_types_test.cpp
//
// Which type may come first in a field, by the votes of the keys.

#include "broker/sink/field_types.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::field_types_test {

using Verdict = FieldTypes::Verdict;
constexpr FieldId speed = 0;

TEST_CASE("A key has one vote on a field's type", "[connector][sink]") {
  FieldTypes types;
  if (GENERATE(false, true)) types.add_stored(speed, FieldType::text);
  types.vote(speed, FieldType::text, 1);
  types.vote(speed, FieldType::text, 2);
  for (int count = 0; count < 1'000; ++count) types.vote(speed, FieldType::number, 3);
  CHECK(types.check(speed, FieldType::number) == Verdict::odd);
  CHECK(types.check(speed, FieldType::text) == Verdict::fits);
  CHECK(types.check(speed, FieldType::placeholder) == Verdict::fits);
}

TEST_CASE("A fleet of any size can change a field's type", "[connector][sink]") {
  const bool is_alone = GENERATE(false, true);
  FieldTypes types;
  types.add_stored(speed, FieldType::number);
  types.vote(speed, FieldType::number, 0);
  for (int count = 0; count < (is_alone ? FieldTypes::run_min : FieldTypes::quorum); ++count) {
    REQUIRE(types.check(speed, FieldType::text) == Verdict::odd);
    types.vote(speed, FieldType::text, is_alone ? 0 : static_cast<std::uint64_t>(count));
  }
  CHECK(types.check(speed, FieldType::text) == Verdict::fits);
  CHECK(types.check(speed, FieldType::number) == Verdict::fits);
}

TEST_CASE("Placeholders never outvote a value", "[connector][sink]") {
  FieldTypes types;
  for (std::uint64_t key = 0; key < 10; ++key) types.vote(speed, FieldType::placeholder, key);
  CHECK(types.check(speed, FieldType::placeholder) == Verdict::fits);
  types.vote(speed, FieldType::number, 10);
  CHECK(types.check(speed, FieldType::placeholder) == Verdict::odd);
}

TEST_CASE("Invented names do not displace the fleet's fields", "[connector][sink]") {
  FieldTypes types;
  for (std::uint64_t key = 0; key < 3; ++key) types.vote(speed, FieldType::number, key);
  for (FieldId id = 1; id <= FieldTypes::fields_max; ++id) types.vote(id, FieldType::number, 9);
  CHECK(types.check(speed, FieldType::text) == Verdict::odd);
  CHECK(types.check(1, FieldType::text) == Verdict::fits);
}

}  // namespace naru::broker::field_types_test
