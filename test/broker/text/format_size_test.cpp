// test/broker/text/format_size_test.cpp
#include "broker/text/format_size.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::format_size_test {

TEST_CASE("A size changes its unit at the limit of its style", "[size]") {
  constexpr std::uint64_t mib = 1 << 20;
  CHECK(format_size(1023) == "1023 B");
  CHECK(format_size(1024) == "1.0 KiB");
  CHECK(format_size(mib * 3 / 2) == "1.5 MiB");
  CHECK(format_size(2048 * mib * mib) == "2048.0 TiB");
  CHECK(format_size(1, SizeStyle::estimated) == "1 KiB");
  CHECK(format_size(10 * mib - 1, SizeStyle::estimated) == "10240 KiB");
  CHECK(format_size(10 * mib, SizeStyle::estimated) == "10 MiB");
  CHECK(format_size(20 * mib * mib + 1, SizeStyle::estimated) == "20481 GiB");
}

}  // namespace naru::broker::format_size_test
