// test/broker/app/membership/settings_watch_test.cpp
//
// What a node keeps of a member's last report when the next call fails.

#include "broker/app/membership/settings_watch.hpp"

#include <catch2/catch.hpp>

#include "broker/calls/wire_json.hpp"

namespace naru::broker::settings_watch_test {

TEST_CASE("A failed call keeps a member's name and version, but not its problems", "[settings]") {
  SettingsWatch watch;
  const auto details = [&watch] {
    std::vector<MemberFacts> members(1);
    members[0].number = 2;
    members[0].state = "alive";
    members[0].linked = true;
    watch.add_to(members);
    return members[0].details;
  };
  const auto respond = [&watch](BytesView body) {
    watch.take_response(2, decode_wire<ReadNodes::Reply>(body));
  };
  respond(R"({"nodes": [{"state": "self", "name": "cedar", "version": "0.5.0"}],
              "own_problems": ["the disk is full"]})");
  REQUIRE(details().problems.size() == 1);

  respond(GENERATE(R"({"error": "node 2 is unreachable"})", ""));
  CHECK(details().name == "cedar");
  CHECK(details().version == "0.5.0");
  CHECK(details().problems.empty());
}

}  // namespace naru::broker::settings_watch_test
