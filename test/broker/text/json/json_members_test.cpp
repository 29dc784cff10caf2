// test/broker/text/json/json_members_test.cpp
//
// Goal: one pass checks a text and lists the members that no array contains.
#include "broker/text/json/json_members.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::json_members_test {

TEST_CASE("Members are listed in the order of the text", "[json]") {
  std::vector<JsonMember> members;
  REQUIRE(scan_members(R"( {"a": {"b" : 1, "c":{}}, "d":[{"e":2}], "f":"x"} )", members));
  Bytes listed;
  for (const auto& [depth, name, value] : members)
    listed.append(std::to_string(depth)).append(name).append("=").append(value.raw).append(";");
  CHECK(listed == R"(1a={"b" : 1, "c":{}};2b=1;2c={};1d=[{"e":2}];1f="x";)");
  CHECK(scan_members(R"([{"a":1}])", members));
  CHECK(members.empty());
}

TEST_CASE("A text that is not JSON has no members", "[json]") {
  std::vector<JsonMember> members;
  for (const BytesView text : {R"({"a":1)", R"({"a":})", R"({"a":{"b":01}})", R"({"a":1} x)"})
    CHECK_FALSE(scan_members(text, members));
}

}  // namespace naru::broker::json_members_test
