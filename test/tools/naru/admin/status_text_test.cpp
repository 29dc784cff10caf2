// test/tools/naru/admin/status_text_test.cpp
//
// Goal: `naru status` on a terminal fits one screen and hides no problem. Method: responses of the
// broker are rendered and the text is compared.

#include "tools/naru/admin/status_text.hpp"

#include <algorithm>
#include <sstream>

#include <catch2/catch.hpp>

namespace naru::tools::status_text_test {
namespace {

Json idle_status() {
  return Json::parse(R"({"node":{"id":"a1","version":"0.1","uptime_s":0,"shards":1},
    "health":"green","problems":[],"connections":0,"sessions":0,"retained":0,
    "counters":{"publishes_in":0,"dropped_expired":0,"denied_connects":0},
    "commits":{"commits":0},"commands":{"open":0,"ended":0},
    "listeners":[{"address":"127.0.0.1","port":1883}],
    "streams":[{"name":"telemetry","records":0,"bytes":0,"keys":0}],"sinks":[],"bridges":[]})");
}

Json busy_status() {
  return Json::parse(R"({"node":{"id":"a1","version":"0.1","uptime_s":100,"shards":4},
    "health":"green","problems":[],"connections":20,"sessions":25,"sessions_connected":19,
    "subscriptions":40,"retained":7,"queued_messages":12,"delayed_messages":0,"spooled_messages":2,
    "counters":{"publishes_in":1250,"deliveries_out":1,"dropped_queue_full":3,"dropped_expired":0,
                "denied_connects":1,"denied_publishes":2},
    "commits":{"commits":90,"sync_us_p50":500,"sync_us_p99":2000},"commands":{"open":1,"ended":5},
    "listeners":[{"address":"::","port":1883},{"address":"/run/mqtt.sock","port":0}],
    "streams":[{"name":"telemetry","records":1200,"bytes":1572864,"keys":20}],
    "sinks":[{"name":"main","state":"paused","lag":9,"lag_s":65,"delivered":1191,"lost":0}],
    "bridges":[{"name":"up","state":"connected","address":"cloud:8883","queued":0,"sent":8},
               {"name":"old","state":"removed","client_id":"local.x","queued":0}]})");
}

Json three_nodes() {
  return Json::parse(R"({"nodes":[{"number":1,"state":"dead","lanes":85},
    {"number":2,"state":"self","lanes":86},{"number":3,"state":"alive","lanes":85}]})");
}

std::size_t longest_line(const std::string& text) {
  std::istringstream lines{text};
  std::size_t longest = 0;
  for (std::string line; std::getline(lines, line);) longest = std::max(longest, line.size());
  return longest;
}

}  // namespace

TEST_CASE("The status summary omits counters that are zero", "[tools]") {
  CHECK(status_text(idle_status(), Json::parse(R"({"nodes":[]})")) ==
        "health     green\n"
        "node       a1, naru 0.1, 1 shard\n"
        "listeners  127.0.0.1:1883\n"
        "clients    none connected\n"
        "stream     telemetry: empty\n");
}

TEST_CASE("The status summary has a row for each active part", "[tools]") {
  CHECK(status_text(busy_status(), three_nodes()) ==
        "health     green\n"
        "node       a1, naru 0.1, 4 shards, up 1m 40s\n"
        "members    2 alive, 1 dead; this is node 2, leader of 86 lanes\n"
        "listeners  [::]:1883, /run/mqtt.sock\n"
        "clients    20 connected, 25 persistent sessions (6 offline), 40 subscriptions\n"
        "received   1250 messages, 12.5/s on average\n"
        "sent       1 message, under 0.1/s on average\n"
        "dropped    3 queue full\n"
        "denied     1 connect, 2 publishes\n"
        "stored     12 queued, 7 retained, 2 spooled for other nodes\n"
        "stream     telemetry: 1200 records, 20 keys, 1.5 MiB\n"
        "sink       main: paused, 9 pending (oldest 1m 5s), 1191 delivered\n"
        "bridge     up: connected, cloud:8883, 8 sent\n"
        "bridge     old: no longer configured; delete its session with "
        "`naru clients forget local.x`\n"
        "commands   1 pending, 5 finished\n"
        "commits    90, sync p50 500 us, p99 2000 us\n");
}

TEST_CASE("The status summary cuts long lists short to fit one screen", "[tools]") {
  Json status = busy_status();
  for (const char* const list : {"streams", "sinks", "bridges"}) {
    const Json first = status[list][0];
    while (status[list].size() < 30) status[list].push_back(first);
  }
  const std::string text = status_text(status, three_nodes());
  CHECK(std::ranges::count(text, '\n') == 24);
  CHECK(longest_line(text) <= 100);
  CHECK_THAT(text, Catch::Contains("and 27 more: see `naru stream list`"));
}

TEST_CASE("The status summary wraps problems in full, directly after the health", "[tools]") {
  const std::string fits(89, 'a');
  const std::string too_long(120, 'b');
  Json status = idle_status();
  status["health"] = "red";
  status["problems"] = Json::array({fits + " remedy", too_long + " remedy"});
  CHECK_THAT(status_text(status, Json()),
             Catch::StartsWith("health     red\nproblem    " + fits + "\n           remedy\n" +
                               "problem    " + too_long + "\n           remedy\nnode "));
  status["problems"] = Json::array({fits.substr(22) + " `naru clients forget /bin/x`"});
  CHECK_THAT(status_text(status, Json()),
             Catch::Contains("\n           `naru clients forget /bin"));
}

TEST_CASE("The status summary escapes control characters", "[tools]") {
  Json status = busy_status();
  status["problems"] = Json::array({"peer sent \x1b[2J\nhealth"});
  status["streams"][0]["name"] = "a\x1b[31m";
  status["bridges"][1]["client_id"] = "b\r";
  const std::string text = status_text(status, Json());
  CHECK(text.find_first_of("\x1b\r") == std::string::npos);
  CHECK_THAT(text, Catch::Contains("problem    peer sent \\x1b[2J\\nhealth\n"));
}

TEST_CASE("The status summary tolerates missing members", "[tools]") {
  CHECK_THAT(status_text(Json::object(), Json()), Catch::StartsWith("health     -\n"));
}

}  // namespace naru::tools::status_text_test
