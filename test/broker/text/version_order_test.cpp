// test/broker/text/version_order_test.cpp
//
// Goal: versions have one order that is safe to sort by. Method: every pair of a sorted table.

#include "broker/text/version_order.hpp"

#include <vector>

#include <catch2/catch.hpp>

namespace naru::broker::version_order_test {

TEST_CASE("Versions and other text have a strict weak order", "[version_order]") {
  // The texts of one row are level.
  const std::vector<std::vector<BytesView>> rows = {
      {"0", "0.0.0", "v0"},
      {"1.2.0", "1.02", "V1.2"},
      {"1.9.2"},
      {"1.10.0-5"},
      {"1.10.0-beta"},
      {"1.10.0-rc"},
      {"1.10.0-rc2", "1.10-rc2", "v1.10.0-rc02"},
      {"1.10.0-rc2+build5"},
      {"1.10.0-rc10"},
      {"1.10.0~rc1"},
      {"1.10", "1.10.0", "v1.10.0", "1.10.0.0"},
      {"1.10.0+build5"},
      {"1.10.0+build10"},
      {"1.10.0."},
      {"1.10.0a"},
      {"1.10.0.1"},
      {"1.18446744073709551616.0"},
      {"1.18446744073709551617.0"},
      {"10.0.0.9"},
      {"10.0.0.10"},
      {"2024.9.30"},
      {"2024.10.1"},
      {""},
      {"1."},
      {"1.5kg"},
      {"2026-12-31"},
      {"v"},
      {"van"},
      {"\xc3\xa9"},
  };
  for (std::size_t i = 0; i < rows.size(); ++i) {
    for (std::size_t j = 0; j < rows.size(); ++j) {
      for (const BytesView a : rows[i]) {
        for (const BytesView b : rows[j]) {
          CAPTURE(a, b);
          CHECK(compare_versions(a, b) == int{i > j} - int{i < j});
        }
      }
    }
  }
}

TEST_CASE("Numbers, measures and times are not taken for versions", "[version_order]") {
  for (const BytesView text : {"", "v", "van", "V8-diesel", "1.", ".5", "1..2", "-1.5", "1.5e3",
                               "1.5kg", "1.5-2.5", "54.68,25.27", "2026-12-31", "08:30:00.5"}) {
    CAPTURE(text);
    CHECK_FALSE(are_versions(text, "1.0.0"));
    CHECK_FALSE(are_versions("1.0.0", text));
  }
  CHECK_FALSE(are_versions("3.10", "3.9"));
  CHECK_FALSE(are_versions("10", "9"));
}

}  // namespace naru::broker::version_order_test
