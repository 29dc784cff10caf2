// test/broker/text/ip_address_test.cpp
//
// Goal: a range contains exactly its addresses, however they are written. Method: tables.

#include "broker/text/ip_address.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::ip_address_test {

TEST_CASE("An address range contains exactly its addresses", "[ip_address]") {
  struct Row {
    Bytes range, canonical, inside, outside;
  };
  const auto row = GENERATE(values<Row>({
      {"10.0.0.1", "10.0.0.1", "::ffff:10.0.0.1", "10.0.0.2"},
      {"10.0.0.1/32", "10.0.0.1", "10.0.0.1", "::10.0.0.1"},
      {"172.16.0.0/12", "172.16.0.0/12", "172.31.255.255", "172.32.0.0"},
      {"::ffff:10.0.0.0/104", "10.0.0.0/8", "10.9.9.9", "11.0.0.0"},
      {"2001:DB8::/33", "2001:db8::/33", "2001:db8:7fff::1", "2001:db8:8000::"},
      {"0.0.0.0/0", "0.0.0.0/0", "255.255.255.255", "::1"},
      {"::/0", "::/0", "ffff::", "10.0.0.1"},
  }));
  CAPTURE(row.range);
  const IpRange range = IpRange::parse(row.range).value();
  CHECK(range.text() == row.canonical);
  CHECK(range.contains(IpAddress::parse(row.inside).value()));
  CHECK_FALSE(range.contains(IpAddress::parse(row.outside).value()));
  CHECK(range.is_everything() == row.range.ends_with("/0"));
}

TEST_CASE("A doubtful address range is refused", "[ip_address]") {
  for (const char* const text : {"", "host", "10.0.0", "10.0.0.1/8", "10.0.0.0/33", "10.0.0.0/",
                                 "10.0.0.0/-8", "::/129", "[::1]", "fe80::1%lo", "10.0.0.1:80"}) {
    CAPTURE(text);
    CHECK_FALSE(IpRange::parse(text));
  }
  CHECK_FALSE(IpAddress::parse(BytesView{"10.0.0.1\0x", 10}));
}

TEST_CASE("The address of a connection is read without its port", "[ip_address]") {
  CHECK(IpAddress::of_peer("10.0.0.1:5000").value().text() == "10.0.0.1");
  CHECK(IpAddress::of_peer("::1:5000").value().text() == "::1");
  CHECK(IpAddress::of_peer("[::1]:5000").value().text() == "::1");
  CHECK_FALSE(IpAddress::of_peer("unix"));
}

TEST_CASE("A client is an IPv4 address or the /64 of an IPv6 address", "[ip_address]") {
  const auto range_of = [](BytesView text) {
    return IpRange::of_client(IpAddress::parse(text).value()).text();
  };
  CHECK(range_of("10.0.0.1") == "10.0.0.1");
  CHECK(range_of("::ffff:10.0.0.1") == "10.0.0.1");
  CHECK(range_of("2001:db8:1:2:3:4:5:6") == "2001:db8:1:2::/64");
}

}  // namespace naru::broker::ip_address_test
