// test/broker/app/watch/rule_watch_test.cpp
#include "broker/app/watch/rule_watch.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::rule_watch_test {

TEST_CASE("A rule is a problem only while it rejects nearly everything", "[health]") {
  RuleWatch watch;
  std::vector<RuleTotals> rules{{"telemetry", {}, {}, {}}};
  Instant now{};
  const auto is_red_after = [&](std::uint64_t good, std::uint64_t bad, Seconds time = Seconds{5}) {
    rules[0].counts.matched += good + bad;
    rules[0].counts.dead_letters += bad;
    rules[0].counts.taken += good;
    now = now + time;
    watch.update(rules, now);
    return !watch.problems().empty();
  };
  CHECK_FALSE(is_red_after(1'000'000, 500));
  CHECK_FALSE(is_red_after(0, 19));
  CHECK(is_red_after(0, 1, Seconds{3'600}));
  CHECK(is_red_after(5, 95));
  SECTION("the devices recover") { CHECK_FALSE(is_red_after(20, 20)); }
  SECTION("the rule is corrected") { CHECK_FALSE(is_red_after(1, 0)); }
  SECTION("the messages stop") {
    CHECK(is_red_after(0, 0, Seconds{590}));
    CHECK_FALSE(is_red_after(0, 0, Seconds{20}));
  }
  SECTION("the rule is disabled") {
    rules[0].enabled = false;
    CHECK_FALSE(is_red_after(0, 0));
  }
  SECTION("the rule is created again") {
    rules[0].counts = {};
    CHECK_FALSE(is_red_after(1, 0));
  }
}

}  // namespace naru::broker::rule_watch_test
