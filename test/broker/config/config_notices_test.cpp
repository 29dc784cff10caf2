// test/broker/config/config_notices_test.cpp
//
// Goal: what listeners mean together is noticed where it is so and nowhere else. Method: texts in,
// notices out.

#include "broker/config/config_notices.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::config_notices_test {
namespace {

const std::string by_certificate =
    "listener 8883\ncertfile /c\nkeyfile /k\ncafile /a\nrequire_certificate true\n";

std::vector<std::string> notices_of(const std::string& text) {
  const ConfigOutcome outcome = parse_config({"a.conf", text});
  std::vector<std::string> notices;
  for (const Problem& each : outcome.problems) notices.push_back(to_string(each));
  INFO((notices.empty() ? "" : notices.front()));
  REQUIRE(outcome.ok());
  return notices;
}

std::string unproved(const std::string& here, const std::string& there) {
  return here + " accepts any user name without authentication, and " + there +
         " requires authentication: anyone who knows a user name can take over that user's "
         "sessions through this listener; set a password_file here too, or disallow anonymous "
         "clients here";
}

std::string unproved_id(const std::string& here, const std::string& there) {
  return here + " accepts any client id without authentication, and " + there +
         " takes it from the certificate (clientid_from cn) without a user name: anyone who knows "
         "a client id can take over its session through this listener; disallow anonymous clients "
         "here, or set use_identity_as_username there and a password_file here";
}

}  // namespace

TEST_CASE("That no client can connect is said where it is so", "[config]") {
  const auto closed = GENERATE(as<std::string>{}, "listener 1883\n", by_certificate,
                               "per_listener_settings true\nlistener 1883\nacl_file /a\n");
  CAPTURE(closed);
  CHECK(notices_of(closed) ==
        std::vector<std::string>{
            "a.conf: notice: no client can connect: set a password_file, or allow_anonymous true"});
}

TEST_CASE("Every way to come in counts", "[config]") {
  const auto open = GENERATE(
      as<std::string>{}, "", "listener 1883\nallow_anonymous true\n",
      "listener 1883\nlistener_allow_anonymous true\n", "listener 1883\npassword_file /p\n",
      "listener 1883\njwt_secret_file /s\n", "listener 1883\njwt_key_file /k\n",
      "listener 1883\nauth_http_url http://a\n", by_certificate + "use_identity_as_username true\n",
      by_certificate + "use_subject_as_username true\n",
      "per_listener_settings true\n" + by_certificate + "use_identity_as_username true\n",
      "per_listener_settings true\nlistener 1883\nlistener 1884\npassword_file /p\n");
  CAPTURE(open);
  CHECK(notices_of(open).empty());
}

TEST_CASE("Names that one listener proves and another takes unproved are noticed", "[config]") {
  const std::string open = "per_listener_settings true\nlistener 1883\nallow_anonymous true\n";
  CHECK(notices_of(open + "listener 1884\npassword_file /p\n") ==
        std::vector<std::string>{"a.conf:2: notice: " +
                                 unproved("listener 1883", "listener 1884 (a.conf:4)")});
  CHECK(
      notices_of(open + "listener 1884\njwt_key_file /k\nlistener 1885\nallow_anonymous true\n") ==
      std::vector<std::string>{
          "a.conf:2: notice: " + unproved("listener 1883", "listener 1884 (a.conf:4)"),
          "a.conf:6: notice: " + unproved("listener 1885", "listener 1884 (a.conf:4)")});
  CHECK(notices_of("listener 1883\nallow_anonymous true\n" + by_certificate +
                   "use_identity_as_username true\n") ==
        std::vector<std::string>{"a.conf:1: notice: " +
                                 unproved("listener 1883", "listener 8883 (a.conf:3)")});
}

TEST_CASE("Names that are proved everywhere, or nowhere, are not noticed", "[config]") {
  const auto text =
      GENERATE(as<std::string>{},
               "per_listener_settings true\nlistener 1883\nallow_anonymous true\nlistener 1884\n"
               "allow_anonymous true\n",
               "per_listener_settings true\nlistener 1883\nlistener 1884\npassword_file /p\n",
               "per_listener_settings true\nlistener 1883\nallow_anonymous true\npassword_file /p\n"
               "listener 1884\npassword_file /p\n",
               "listener 1883\nlistener_allow_anonymous true\nlistener 1884\npassword_file /p\n");
  CAPTURE(text);
  CHECK(notices_of(text).empty());
}

TEST_CASE("Client ids that one listener proves and another takes unproved are noticed",
          "[config]") {
  const std::string open = "per_listener_settings true\nlistener 1883\nallow_anonymous true\n";
  const std::string by_id = by_certificate + "clientid_from cn\nallow_anonymous true\n";
  const std::string there = "listener 8883 (a.conf:4)";
  CHECK(notices_of(open + by_id) ==
        std::vector<std::string>{"a.conf:2: notice: " + unproved_id("listener 1883", there)});
  CHECK(
      notices_of("listener 1883\nallow_anonymous true\n" + by_certificate + "clientid_from cn\n") ==
      std::vector<std::string>{"a.conf:1: notice: " +
                               unproved_id("listener 1883", "listener 8883 (a.conf:3)")});
  CHECK(
      notices_of(open + by_id + "listener 1884\nallow_anonymous true\npassword_file /p\n").back() ==
      "a.conf:11: notice: " + unproved_id("listener 1884", there));
}

TEST_CASE("Client ids that are proved everywhere, or belong to proved names, are not noticed",
          "[config]") {
  const std::string by_id = by_certificate + "clientid_from cn\n";
  const std::string anonymous = "allow_anonymous true\n";
  const auto other =
      GENERATE(as<std::string>{}, "", "listener 1883\npassword_file /p\n",
               "listener 8884\ncertfile /c\nkeyfile /k\ncafile /a\nrequire_certificate true\n"
               "clientid_from cn\nallow_anonymous true\n");
  CAPTURE(other);
  const auto unproved_ids_of = [](const std::string& text) {
    auto notices = notices_of("per_listener_settings true\n" + text);
    std::erase_if(notices, [](const std::string& each) {
      return each.find("any client id") == std::string::npos;
    });
    return notices;
  };
  CHECK(unproved_ids_of(by_id + anonymous + other).empty());
  const std::string open = "listener 1883\nallow_anonymous true\n";
  CHECK(unproved_ids_of(open + by_id + "use_identity_as_username true\n").empty());
  CHECK(unproved_ids_of(open + by_id + "password_file /p\n").empty());
  CHECK(unproved_ids_of(open + by_certificate + anonymous).empty());
}

TEST_CASE("What stands before the first listener opens one of its own, as in mosquitto",
          "[config]") {
  const ConfigOutcome outcome = parse_config(
      {"a.conf", "max_qos 1\nmax_connections 9\nlistener 1884 127.0.0.1\npassword_file p\n"});
  REQUIRE(outcome.ok());
  REQUIRE(outcome.config.listeners.size() == 2);
  const ListenerConfig& own = outcome.config.listeners[0];
  CHECK(own.port == 1883);
  CHECK(own.address.empty());
  CHECK(own.max_qos == 1);
  CHECK(own.max_connections == 9);
  CHECK(outcome.config.listeners[1].max_qos == 2);
  const std::string opens =
      " comes before the first listener and opens one on port 1883, as in mosquitto; if that is "
      "not wanted: move it below its 'listener' line";
  REQUIRE(outcome.problems.size() == 2);
  CHECK(to_string(outcome.problems[0]) == "a.conf:1: notice: 'max_qos'" + opens);
  CHECK(to_string(outcome.problems[1]) == "a.conf:2: notice: 'max_connections'" + opens);
}

TEST_CASE("The listener that such keys open is named by the first of them", "[config]") {
  const ConfigOutcome outcome =
      parse_config({"a.conf", "allow_anonymous true\n\nmax_qos 1\nmax_connections 9\n" +
                                  by_certificate + "use_identity_as_username true\n"});
  REQUIRE(outcome.problems.size() == 3);
  CHECK(outcome.problems[0].line == 3);
  CHECK(to_string(outcome.problems[1])
            .starts_with(
                "a.conf:3: notice: listener 1883 accepts any user name without authentication"));
  CHECK(outcome.problems[2].line == 4);
}

TEST_CASE("A key before the first listener that says what is so anyhow opens none", "[config]") {
  const ConfigOutcome outcome =
      parse_config({"a.conf", "max_qos 2\nlistener 1884\npassword_file p\n"});
  CHECK(outcome.problems.empty());
  REQUIRE(outcome.config.listeners.size() == 1);
  CHECK(outcome.config.listeners[0].port == 1884);
}

TEST_CASE("Listeners of their own settings may have the default value before them", "[config]") {
  const std::string own = "per_listener_settings true\nallow_anonymous false\n";
  const std::string below = "listener 1884\npassword_file p\n";
  CHECK(notices_of(own + below) ==
        std::vector<std::string>{
            "a.conf:2: notice: 'allow_anonymous' applies to none of the listeners below it"});
  CHECK(parse_config({"a.conf", own + below}).config.listeners.size() == 1);
  // With a listener of its own before them it is about that one.
  CHECK(notices_of(own + "port 1883\n" + below).empty());
  CHECK(notices_of(own + "max_qos 1\n" + below).size() == 1);
  CHECK_FALSE(
      parse_config({"a.conf", "per_listener_settings true\nallow_anonymous true\n" + below}).ok());
}

TEST_CASE("Each key before the first listener that could be about none is an error", "[config]") {
  const auto text =
      GENERATE(as<std::string>{}, "max_qos 1\nmax_connections 9\nlistener 1883\n",
               "per_listener_settings true\npassword_file p\nmax_connections 9\nlistener 1884\n");
  const ConfigOutcome outcome = parse_config({"a.conf", text});
  const std::string lost =
      " comes before the first listener and would apply to none of those below: move it below its "
      "'listener' line";
  std::vector<std::string> errors;
  for (const Problem& each : outcome.problems) {
    if (each.kind == Problem::Kind::error) errors.push_back(to_string(each));
  }
  const bool own = text.starts_with("per");
  const std::string first = own ? "a.conf:2: error: 'password_file'" : "a.conf:1: error: 'max_qos'";
  const std::string then =
      own ? "a.conf:3: error: 'max_connections'" : "a.conf:2: error: 'max_connections'";
  CHECK(errors == std::vector<std::string>{first + lost, then + lost});
}

TEST_CASE("Problems come in the order of the lines, and of the whole file last", "[config]") {
  const ReadDirectory directory = [](const std::string&) {
    return std::vector<SourceFile>{{"0.conf", "shards x\n"}};
  };
  const ConfigOutcome outcome = parse_config(
      {"a.conf", "listener 1884\ncertfile /c\ninclude_dir /d\nmax_keepalive x\n"}, directory);
  std::vector<std::string> places;
  for (const Problem& each : outcome.problems) {
    places.push_back(each.file + ":" + std::to_string(each.line));
  }
  CHECK(places == std::vector<std::string>{"a.conf:2", "a.conf:4", "0.conf:1", "a.conf:0"});
}

}  // namespace naru::broker::config_notices_test
