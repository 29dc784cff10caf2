// test/broker/net/http/passed_call_test.cpp
//
// Goal: a request and its response come to the other node as they were, and nothing else is taken
// for one. Method: round trips, and every prefix of them.

#include "broker/net/http/passed_call.hpp"

#include <catch2/catch.hpp>

#include "storage/base/tagged.hpp"
#include "test/support/encoded.hpp"

namespace naru::broker::passed_call_test {
namespace {

using test::encoded;

}  // namespace

TEST_CASE("A request that is passed on survives its encoding", "[http][cluster]") {
  const Bytes bytes =
      encoded<PassedCall>(passed::Request{7, "POST", "/v1/devices/a%2Fb/commands?x=1", "{}"});
  PassedCall call;
  REQUIRE(decode_variant(bytes, call));
  const auto& request = std::get<passed::Request>(call);
  CHECK(request.number == 7);
  CHECK(request.method == "POST");
  CHECK(request.target == "/v1/devices/a%2Fb/commands?x=1");
  CHECK(request.body == "{}");
}

TEST_CASE("A response that is passed back survives its encoding", "[http][cluster]") {
  const Bytes bytes =
      encoded<PassedCall>(passed::Response{7, 405, Bytes{"\0{", 2}, "GET", "text/plain"});
  PassedCall call;
  REQUIRE(decode_variant(bytes, call));
  const auto& response = std::get<passed::Response>(call);
  CHECK(response.number == 7);
  CHECK(response.status == 405);
  CHECK(response.body == Bytes{"\0{", 2});
  CHECK(response.allow == "GET");
  CHECK(response.type == "text/plain");
}

TEST_CASE("Half a call is none", "[http][cluster]") {
  const Bytes bytes =
      GENERATE(encoded<PassedCall>(passed::Request{7, "GET", "/v1/clients/a", "x"}),
               encoded<PassedCall>(passed::Response{7, 200, "{}", "", "application/json"}));
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    PassedCall call;
    CHECK_FALSE(decode_variant(BytesView{bytes}.substr(0, size), call));
  }
}

}  // namespace naru::broker::passed_call_test
