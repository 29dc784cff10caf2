// test/broker/app/store/boot_log_test.cpp
#include "broker/app/store/boot_log.hpp"

#include <catch2/catch.hpp>
#include <fstream>

#include "test/storage/kv/scratch_directory.hpp"

namespace naru::broker::boot_log_test {

TEST_CASE("A boot log gives ages only if it has this release's format", "[clock]") {
  constexpr WallMillis wall = 1'795'338'000'000;
  const auto [header, is_known] = GENERATE(table<std::string, bool>(
      {{"naru-clock-format 1\n", true}, {"naru-clock-format 12\n", false}, {"", false}}));
  const storage::ScratchDirectory directory;
  std::ofstream{directory.path("boot")} << header << "1 earlier 0 9000 0 1795330000000 0\n";
  for (const std::uint32_t run : {2U, 3U}) {
    BootLog boots;
    (void)boots.begin(directory.path("."), {run, 9'000, 9'000, wall, wall, false});
    CHECK(boots.age_of(1, 1'000, 9'000).has_value() == is_known);
    CHECK(boots.age_of(2, 9'000, 9'000).has_value());
  }
}

}  // namespace naru::broker::boot_log_test
