// test/broker/config/profile_test.cpp
//
// Goal: a profile gives options their defaults and nothing more, whatever the order of the lines.
// Method: the table is walked; texts in, values out.

#include "broker/config/profile.hpp"

#include <catch2/catch.hpp>

#include "broker/config/config_file.hpp"

namespace naru::broker::profile_test {
namespace {

const std::string listener = "allow_anonymous true\nlistener 1883\n";

ConfigOutcome parse(const std::string& text) { return parse_config({"a.conf", text + listener}); }

std::string notices_of(const ConfigOutcome& outcome) {
  std::string text;
  for (const Problem& each : outcome.problems) text += to_string(each) + "\n";
  return text;
}

}  // namespace

TEST_CASE("What a profile sets are other values of global options", "[config][profile]") {
  const auto profile = GENERATE(Profile::server, Profile::pi);
  for (const ProfileValue& each : values_of(profile)) {
    CAPTURE(each.key, each.text);
    const auto* const option = find_option(global_options(), each.key);
    REQUIRE(option != nullptr);
    CHECK_FALSE(option->spec.repeats);
    const auto value = parse_option(option->spec, each.text);
    REQUIRE(value.has_value());
    CHECK(*value != default_of(option->spec));
    CHECK(format_option(option->spec, *value) == each.text);
  }
}

TEST_CASE("Without a profile, and with the server's, defaults stay", "[config][profile]") {
  const Config plain = parse("").config;
  const ConfigOutcome named = parse("profile server\n");
  CHECK(named.problems.empty());
  CHECK(named.config == plain);
  CHECK(plain.profile == Profile::server);
  CHECK(values_from_profile(plain).empty());
  CHECK(describe_profile(plain).empty());
}

TEST_CASE("profile pi writes rarely and bounds memory", "[config][profile]") {
  const ConfigOutcome outcome = parse("profile pi\n");
  const Config& config = outcome.config;
  CHECK(config.commit_interval == Millis{100});
  CHECK(config.write_buffer == 2 * 1024 * 1024);
  CHECK(config.memory_limit == 40 * 1024 * 1024);
  CHECK(notices_of(outcome) ==
        "a.conf:1: notice: profile pi sets commit_interval 100ms, write_buffer 2M, memory_limit "
        "40M, max_devices 2000\n");
}

TEST_CASE("A line of the file goes before the profile, wherever it stands", "[config][profile]") {
  const auto text = GENERATE(as<std::string>{}, "profile pi\ncommit_interval 20ms\n",
                             "commit_interval 20ms\nprofile pi\n",
                             "listener 1884\ncommit_interval 20ms\nprofile pi\n");
  CAPTURE(text);
  const ConfigOutcome outcome = parse(text);
  REQUIRE(outcome.ok());
  CHECK(outcome.config.commit_interval == Millis{20});
  CHECK(outcome.config.write_buffer == 2 * 1024 * 1024);
  CHECK(describe_profile(outcome.config) ==
        "profile pi sets write_buffer 2M, memory_limit 40M, max_devices 2000");
}

TEST_CASE("A line with the usual value goes before the profile, too", "[config][profile]") {
  const ConfigOutcome outcome = parse(
      "profile pi\ncommit_interval 2ms\nwrite_buffer 0\nmemory_limit 0\nmax_devices 200000\n");
  CHECK(outcome.problems.empty());
  CHECK(outcome.config.commit_interval == Millis{2});
  CHECK(outcome.config.memory_limit == 0);
}

TEST_CASE("Of several profiles the last counts", "[config][profile]") {
  CHECK(parse("profile pi\nprofile server\n").config.commit_interval == Millis{2});
}

TEST_CASE("A dump with a profile reads back as the same configuration", "[config][profile]") {
  const Config config = parse("profile pi\nwrite_buffer 8M\n").config;
  const ConfigOutcome again = parse_config({"b.conf", dump(config)});
  CHECK(again.config == config);
  CHECK(values_from_profile(again.config).empty());
}

TEST_CASE("A profile that there is not is named with its line and those there are",
          "[config][profile]") {
  CHECK(notices_of(parse("\nprofile raspberry\n")) ==
        "a.conf:2: error: profile cannot be 'raspberry'; expected one of server, pi\n");
}

}  // namespace naru::broker::profile_test
