// test/broker/config/mosquitto_values_test.cpp
//
// Goal: the special values, remarks and plugin lines of mosquitto 2.0 and 2.1 mean the same here.
// Method: texts in, values and problems out.
#include <catch2/catch.hpp>

#include "broker/bridge/bridge_schedule.hpp"
#include "broker/config/config_file.hpp"

namespace naru::broker::mosquitto_values_test {
namespace {

Bytes problems_of(const Bytes& text) {
  Bytes all;
  for (const Problem& each : parse_config({"a.conf", text}).problems) all += to_string(each) + "\n";
  return all;
}

Config good(const Bytes& text) {
  const ConfigOutcome outcome = parse_config({"a.conf", text});
  INFO(problems_of(text));
  REQUIRE(outcome.ok());
  const ConfigOutcome again = parse_config({"dump", dump(outcome.config)});
  CHECK(dump(again.config) == dump(outcome.config));
  return outcome.config;
}

Bytes with_bridge(const Bytes& lines) {
  return "connection up\naddress a\ntopic # out 1\n" + lines;
}

constexpr const char* password_plugin =
    " /usr/lib/mosquitto_password_file.so\nplugin_opt_password_file /p\n";

}  // namespace

TEST_CASE("Numbers are read as mosquitto reads them", "[config]") {
  const Config config = good(
      "max_inflight_messages -1\nmax_queued_messages\t-7 # none\nmax_queued_bytes 0x400\n"
      "  # indented\nmax_inflight_bytes +9#nine\nlistener 1884#plain\nmax_connections -5\n");
  CHECK(config.max_inflight_messages == 0);
  CHECK(config.max_queued_messages == 0);
  CHECK(config.max_queued_bytes == 1024);
  CHECK(config.max_inflight_bytes == 9);
  CHECK(config.listeners.at(0).port == 1884);
  CHECK(config.listeners.at(0).max_connections == -1);
}

TEST_CASE("A quantity that is cut at a space gets a notice", "[config]") {
  const auto* const text =
      GENERATE("max_queued_messages 100 000\n", "max_queued_bytes 10 apples\n",
               "stream s\nretention_bytes 10 GB\n", "stream s\nretention 1h 30m # long\n");
  CAPTURE(text);
  CHECK(parse_config({"a.conf", text}).ok());
  CHECK_THAT(problems_of(text), Catch::Contains(" is read as 1"));
  CHECK(problems_of("max_queued_messages 100 # few\n").empty());
}

TEST_CASE("Options that were once ignored stay harmless", "[config]") {
  CHECK(good("listener_auto_id_prefix a-\nlistener 1884\n").listeners.size() == 1);
  CHECK(good(with_bridge("bridge_receive_maximum 0\n")).bridges.at(0).receive_maximum == 1000);
}

TEST_CASE("A written message_size_limit raises an unwritten max_packet_size", "[config]") {
  CHECK(good("message_size_limit 10000000\n").max_packet_size > 10'000'000 + 65'535);
  CHECK(good("message_size_limit 0\n").max_packet_size == 268'435'460);
  CHECK(good("message_size_limit 100\n").max_packet_size == 2'097'152);
  const Bytes both = "message_size_limit 10M\nmax_packet_size 1M\n";
  CHECK(good(both).max_packet_size == 1'048'576);
  CHECK_THAT(problems_of(both), Catch::Contains("a.conf:1: notice: message_size_limit cannot"));
}

TEST_CASE("Bridge lines may have remarks, and stand below a later listener", "[config]") {
  const Config config = good(
      "listener 1884\nconnection up # cloud\naddress ::1:8883 b # two\ntopic # out\nmax_qos 1\n"
      "restart_timeout 3 45 # slower\nlistener 1885\ncleansession true\nthreshold 0\n");
  const BridgeConfig& bridge = config.bridges.at(0);
  CHECK(bridge.name == "up");
  CHECK(parse_hosts(bridge.addresses.at(0)) == std::vector<HostPort>{{"::1", 8883}, {"b", 1883}});
  CHECK(bridge.cleansession);
  CHECK(bridge.threshold == 1);
  CHECK(config.listeners.at(0).max_qos == 1);
}

TEST_CASE("restart_timeout has one, two or three numbers", "[config]") {
  const auto seconds = [](const char* text) {
    const RestartTimes times = parse_restart(text).value_or(RestartTimes{Seconds{-1}});
    return std::array{times.base.count(), times.most.count(), times.stable.count()};
  };
  using Times = decltype(seconds(""));
  CHECK(seconds("0") == Times{1, 1, 0});
  CHECK(seconds("3 45 # slower") == Times{3, 45, 0});
  CHECK(seconds("10 60 30") == Times{10, 60, 30});
}

TEST_CASE("Only a stable connection resets the back-off", "[bridge]") {
  BridgeTiming timing;
  timing.restart_base = Seconds{1};
  timing.restart_most = Seconds{1000};
  timing.stable_after = Seconds{30};
  BridgeSchedule schedule{timing};
  Rng rng{1};
  const Instant start{Seconds{0}};
  Duration longest{0};
  for (int i = 0; i < 50; ++i) {
    schedule.on_connected(start);
    longest = std::max(longest, schedule.on_lost(start + Seconds{29}, rng));
  }
  CHECK(longest > Seconds{3});
  schedule.on_connected(start);
  CHECK(schedule.on_lost(start + Seconds{30}, rng) <= Seconds{3});
}

TEST_CASE("A line that does nothing gets a notice", "[config]") {
  const auto text = GENERATE(
      as<Bytes>{}, with_bridge("bridge_insecure true\n"), with_bridge("bridge_alpn x\n"),
      with_bridge("bridge_certfile /c\n"), with_bridge("remote_password p\n"),
      with_bridge("bridge_session_expiry_interval 5\n"), with_bridge("topic a out \"\" \"\"\n"),
      "\n\n\ntls_version tlsv1.2\n", "\n\n\nhttp_dir /www\n", "acl_file /a\n\n\nacl_file /b\n",
      "\n\n\nmount_point flat\n", "\n\n\nmemory_limit 1000000\n");
  CAPTURE(text);
  CHECK(parse_config({"a.conf", text}).ok());
  CHECK_THAT(problems_of(text), Catch::StartsWith("a.conf:4: notice: "));
}

TEST_CASE("The file plugins of mosquitto 2.1 apply to the listeners that use them", "[config]") {
  const auto files = [](const Bytes& text) {
    const Config config = good(text);
    std::vector<Bytes> all;
    all.reserve(config.listeners.size());
    for (const ListenerConfig& one : config.listeners) all.push_back(password_file_of(config, one));
    return all;
  };
  using Files = std::vector<Bytes>;
  const Bytes plugin = password_plugin, own = "per_listener_settings true\n";
  CHECK(files("listener 1\nplugin" + plugin + "listener 2\n") == Files{"/p", "/p"});
  CHECK(files(own + "listener 1\nplugin" + plugin + "listener 2\n") == Files{"/p", ""});
  CHECK(files(own + "global_plugin" + plugin + "listener 1\nlistener 2\n") == Files{"/p", "/p"});
  CHECK(files("plugin_load pw" + plugin + "listener 1\nlistener 2\nplugin_use pw\n") ==
        Files{"", "/p"});
  const Config acl = good("listener 1\nplugin mosquitto_acl_file.so\nplugin_opt_acl_file /a\n");
  CHECK(acl_file_of(acl, acl.listeners.at(0)) == "/a");
}

TEST_CASE("A plugin that cannot be honoured refuses the start", "[config]") {
  const Bytes plugin = password_plugin;
  const auto [text, problem] = GENERATE_COPY(table<Bytes, Bytes>({
      {"auth_plugin /m/go-auth.so\nauth_opt_backends files\n", "go-auth have built-in"},
      {"plugin /m/mosquitto_dynamic_security.so\n", "replace dynamic security; see \"Plugins\""},
      {"plugin_load x /m/other.so\n", "the plugin 'other.so' is not supported"},
      {"plugin /m/mosquitto_acl_file.so\n", "needs a line 'plugin_opt_acl_file FILE'"},
      {"plugin" + plugin + "password_file /q\n", "can have only one password_file"},
      {"listener 1\nplugin_use none\n", "needs the name from a plugin_load line"},
  }));
  CAPTURE(text);
  CHECK_FALSE(parse_config({"a.conf", text}).ok());
  CHECK_THAT(problems_of(text), Catch::Contains(problem));
}

}  // namespace naru::broker::mosquitto_values_test
