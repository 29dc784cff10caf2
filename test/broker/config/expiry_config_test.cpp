// test/broker/config/expiry_config_test.cpp
#include "broker/config/expiry_config.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::expiry_config_test {

TEST_CASE("A default expiry is a filter and whole seconds or never", "[config]") {
  CHECK(parse_default_expiry("# 1s").value().seconds == 1);
  CHECK(parse_default_expiry("a/+\t15m  # a remark").value().seconds == 900);
  CHECK(parse_default_expiry("$events/presence/# 366d").value().seconds == 366 * 86'400);
  CHECK(parse_default_expiry("a/# never").value().seconds == 0);
  for (const char* const line :
       {"a", "1h a", "a 60", "a 0", "a 0s", "a 1500ms", "a 367d", "a 1h 30m", "a/#/b 1h", "a+ 1h",
        "$state/# 1h", "$aws/# 1h", "$share/g/a 1h", "$delayed/# 1h"}) {
    CAPTURE(line);
    CHECK_FALSE(parse_default_expiry(line).has_value());
  }
}

TEST_CASE("A default expiry that can never apply is a fault", "[config]") {
  CHECK(faults_of_default_expiries({"a/b never", "a/+ 1h", "+/b 2h", "# 1d", "$events/# 1h"})
            .empty());
  CHECK(faults_of_default_expiries({"# 1d", "a/# never"}).size() == 1);
  CHECK(faults_of_default_expiries({"a 1d", "a 2d"}).size() == 1);
  std::vector<std::string> lines;
  while (lines.size() < default_expiries_max) lines.push_back(std::to_string(lines.size()) + " 1h");
  CHECK(faults_of_default_expiries(lines).empty());
  lines.emplace_back("more 1h");
  CHECK(faults_of_default_expiries(lines).size() == 1);
}

TEST_CASE("The first default expiry that matches decides", "[config]") {
  const auto lines = parse_default_expiries({"a/+ 1s", "+/b 2s", "# 3s"});
  const auto line_of = [&](BytesView topic) { return find_default_expiry(lines, "cars", topic); };
  CHECK(line_of("a/b") == &lines.front());
  CHECK(line_of("c/b") == &lines[1]);
  CHECK(line_of("cars/1/telemetry") == &lines.back());
  CHECK(line_of("$state/b") == nullptr);
  CHECK(line_of("cars/1/commands/7") == nullptr);
  CHECK(line_of("cars/1/commands/7/reply") == nullptr);
}

}  // namespace naru::broker::expiry_config_test
