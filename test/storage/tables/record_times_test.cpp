// test/storage/tables/record_times_test.cpp
#include "storage/tables/record_times.hpp"

#include <catch2/catch.hpp>

namespace naru::test::record_times_test {
namespace {

StoreMillis shifted_expiry(StoreMillis expires_at, storage::TimeShift shift) {
  storage::CommandPut put;
  put.row.expires_at = expires_at;
  storage::Record record{{}, std::move(put)};
  storage::shift_times(record, shift);
  return std::get<storage::CommandPut>(record.body).row.expires_at;
}

TEST_CASE("A command keeps its distance from its expiry on another node", "[tables]") {
  constexpr storage::TimeShift shift{5'000, 900'000};
  CHECK(shifted_expiry(7'000, shift) == 902'000);
  CHECK(shifted_expiry(5'000, shift) == 900'000);
  CHECK(shifted_expiry(3'000, shift) == 898'000);
  // It expired before the other node's time began.
  CHECK(shifted_expiry(3'000, {900'000, 5'000}) == 1);
}

}  // namespace
}  // namespace naru::test::record_times_test
