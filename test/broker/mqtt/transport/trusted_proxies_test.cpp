// test/broker/mqtt/transport/trusted_proxies_test.cpp
//
// Goal: only what a trusted proxy has written in X-Forwarded-For counts. Method: tables.

#include "broker/mqtt/transport/trusted_proxies.hpp"

#include <catch2/catch.hpp>

namespace naru::transport::trusted_proxies_test {
namespace {

Bytes client_of(BytesView peer, BytesView header) {
  TrustedProxies proxies;
  for (const BytesView each : {"10.0.0.0/24", "fd00::/64"}) REQUIRE(proxies.add(each).empty());
  const auto client = proxies.find_client(peer, header);
  return client ? client->address.text() + ' ' + std::to_string(client->port) : "";
}

}  // namespace

TEST_CASE("The client is the rightmost entry that is not a trusted proxy", "[proxy]") {
  const auto [header, client] = GENERATE(table<Bytes, Bytes>({
      {"203.0.113.9", "203.0.113.9 0"},
      {"198.51.100.1, 203.0.113.9:41000", "203.0.113.9 41000"},
      {"garbage,203.0.113.9 ,\t10.0.0.2,, [fd00::2]:80,", "203.0.113.9 0"},
      {"2001:DB8::1", "2001:db8::1 0"},
      {"2001:db8::1:80", "2001:db8::1:80 0"},
      {"[2001:db8::1]", "2001:db8::1 0"},
      {"[2001:db8::1]:80", "2001:db8::1 80"},
      {"::ffff:203.0.113.9, ::ffff:10.0.0.2", "203.0.113.9 0"},
      {"10.0.0.3, 10.0.0.2", "10.0.0.3 0"},
      {"198.51.100.1, unknown, 10.0.0.2", "10.0.0.2 0"},
      {"", ""},
      {" , ", ""},
  }));
  CAPTURE(header);
  CHECK(client_of("10.0.0.1:5000", header) == client);
  CHECK(client_of("[fd00::1]:5000", header) == client);
  for (const BytesView other : {"10.0.1.1:5000", "unix", "unknown", ""}) {
    CHECK(client_of(other, header).empty());
  }
}

TEST_CASE("The search for the client passes no invalid entry", "[proxy]") {
  for (const char* const entry : {"unknown", "unix:", ":", "::1]", "[", "[]:1", "1.2.3", "1.2.3.4:",
                                  "1.2.3.4:65536", "1.2.3.4 5.6.7.8", "fe80::1%lo", "\"::1\""}) {
    CAPTURE(entry);
    CHECK(client_of("10.0.0.1:5000", "198.51.100.1, " + Bytes{entry}).empty());
  }
}

TEST_CASE("The search for the client reads a limited number of entries", "[proxy]") {
  Bytes header = "203.0.113.9";
  for (std::size_t i = 1; i < forwarded_entries_max; ++i) header += ", 10.0.0.2";
  CHECK(client_of("10.0.0.1:5000", header) == "203.0.113.9 0");
  CHECK(client_of("10.0.0.1:5000", header + ", 10.0.0.3") == "10.0.0.2 0");
}

TEST_CASE("No proxy is trusted unless it is named", "[proxy]") {
  TrustedProxies proxies;
  for (const BytesView each : {"0.0.0.0/0", "::/0", "::ffff:0:0/96", "proxy.example"}) {
    CHECK_FALSE(proxies.add(each).empty());
  }
  CHECK_FALSE(proxies.trusts("unix"));
  REQUIRE(proxies.add("unix").empty());
  CHECK(proxies.trusts("unix"));
  CHECK_FALSE(proxies.trusts("unknown"));
  CHECK_FALSE(proxies.trusts("127.0.0.1:5000"));
}

}  // namespace naru::transport::trusted_proxies_test
