// test/broker/auth/ban_list_test.cpp
//
// Goal: a ban meets exactly its clients, and only until it ends. Method: tables.

#include "broker/auth/ban_list.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::ban_list_test {

Ban ban_of(BytesView key, WallMillis expires_at = 0) {
  return {BanTarget::parse_key(key).value(), "", 1, expires_at};
}

bool bans_address(const BanList& list, BytesView address, WallMillis now = 5) {
  return list.find({"car", "", address}, now) != nullptr;
}

TEST_CASE("A banned range meets only its own addresses", "[ban]") {
  struct Row {
    Bytes range, inside, outside;
  };
  const auto row = GENERATE(values<Row>({
      {"10.0.0.1", "::ffff:10.0.0.1:80", "10.0.0.2:80"},
      {"172.16.0.0/12", "172.31.255.255:80", "172.32.0.0:80"},
      {"::ffff:10.0.0.0/104", "10.9.9.9:80", "unix"},
      {"2001:DB8::/33", "2001:db8:7fff::1:80", "2001:db8:8000:::80"},
      {"::/8", "::1:80", "10.0.0.1:80"},
  }));
  CAPTURE(row.range);
  BanList list;
  list.put(ban_of("address/" + row.range));
  CHECK(bans_address(list, row.inside));
  CHECK_FALSE(bans_address(list, row.outside));
}

TEST_CASE("A ban ends by itself, and leaves the others in force", "[ban]") {
  BanList list;
  for (const Ban& ban : {ban_of("address/10.0.0.0/8", 10), ban_of("address/10.1.0.0/16"),
                         ban_of("address/10.2.0.0/16"), ban_of("address/10.2.0.0/16", 20)})
    list.put(ban);
  CHECK(bans_address(list, "10.3.0.1:80", 9));
  CHECK_FALSE(bans_address(list, "10.3.0.1:80", 10));
  CHECK(list.expired(10, 5) == std::vector{ban_of("address/10.0.0.0/8").target});
  CHECK(list.expired(20, 1).size() == 1);
  const BanList before = list;
  list.erase(ban_of("address/10.2.0.0/16").target);
  list.erase(ban_of("address/10.2.0.0/16").target);
  CHECK(bans_address(list, "10.1.0.1:80", 10));
  CHECK_FALSE(bans_address(list, "10.2.0.1:80", 10));
  CHECK(bans_address(before, "10.2.0.1:80", 10));
}

TEST_CASE("A ban for one user spares the other users of the client id", "[ban]") {
  Ban ban = ban_of("client/car");
  ban.only_user = GENERATE(Bytes{}, Bytes{"mallory"});
  BanList list;
  list.put(decode_ban(ban.target.key(), encode_ban(ban)).value());
  CHECK(list.find({"car", *ban.only_user, "unix", *ban.only_user}, 5) != nullptr);
  CHECK(list.find({"car", *ban.only_user, "unix"}, 5) == nullptr);
  CHECK(list.find({"car", "alice", "unix", "alice"}, 5) == nullptr);
}

TEST_CASE("A ban of everybody or of nobody is refused", "[ban]") {
  for (const char* const key :
       {"address/0.0.0.0/0", "address/::/0", "address/::ffff:0:0/96", "address/10.0.0.1/8",
        "address/host", "client/", "user/\xff", "ip/10.0.0.1", ""}) {
    CAPTURE(key);
    CHECK_FALSE(BanTarget::parse_key(key).has_value());
  }
}

}  // namespace naru::broker::ban_list_test
