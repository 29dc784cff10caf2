// test/broker/app/invariant_log_test.cpp
#include "broker/app/invariant_log.hpp"

#include <unistd.h>

#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>

#include "storage/base/log.hpp"

namespace naru::broker::invariant_log_test {

TEST_CASE("narud logs a broken invariant once and goes on") {
  const std::filesystem::path file =
      std::filesystem::temp_directory_path() / ("naru-invariant-" + std::to_string(::getpid()));
  REQUIRE(open_log({Severity::info, false, file.string()}).has_value());
  set_invariant_handler(log_broken_invariant);
  for (int metres = -3; metres < 3; ++metres) NARU_INVARIANT(metres >= 0);
  set_invariant_handler(nullptr);
  flush_log();
  REQUIRE(open_log({}).has_value());

  std::vector<std::string> lines;
  std::ifstream text{file};
  for (std::string line; std::getline(text, line);) lines.push_back(line);
  std::filesystem::remove(file);
  REQUIRE(lines.size() == 1);
  CHECK_THAT(lines[0], Catch::Contains(R"(error invariant_broken expression="metres >= 0")"));
  CHECK_THAT(lines[0], Catch::Contains("invariant_log_test.cpp:"));
}

}  // namespace naru::broker::invariant_log_test
